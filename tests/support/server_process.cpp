#include "support/server_process.hpp"

#include <sys/socket.h>
#include <sys/time.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <system_error>

#include "support/deadline.hpp"

namespace tranca::testing {
namespace {

// Returns the server's reply to PING, or an empty string if there is none.
std::string ping_reply(const address& where) {
    try {
        const unique_fd link = connect_to(where);
        send_all(link, "PING\r\n");
        const timeval limit{.tv_sec = 5, .tv_usec = 0};
        ::setsockopt(link.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
        std::array<char, 256> buffer{};
        const ssize_t got = ::recv(link.get(), buffer.data(), buffer.size(), 0);
        return {buffer.data(), got > 0 ? static_cast<std::size_t>(got) : 0};
    } catch (const std::system_error&) {
        return {};
    }
}

}  // namespace

server_process::server_process(options settings) : settings_{std::move(settings)} {
    if (settings_.has_config_file) std::ofstream{home_ / "redis.conf"} << '\n';
    for (int attempt = 0; attempt < 20; ++attempt) {
        port_ = free_port();
        if (settings_.tls != nullptr) tls_port_ = free_port();
        if (launch()) return;
        std::filesystem::remove(home_ / "redis.log");
    }
    throw std::runtime_error{"could not find a free port for redis-server"};
}

std::vector<std::string> server_process::command_line() const {
    std::vector<std::string> words{chosen_server(),
                                   "--port",
                                   std::to_string(port_),
                                   "--unixsocket",
                                   unix_socket().path,
                                   "--dir",
                                   home_.path(),
                                   "--save",
                                   "",
                                   "--appendonly",
                                   "no",
                                   "--daemonize",
                                   "no",
                                   "--loglevel",
                                   "notice",
                                   "--bind",
                                   "127.0.0.1"};
    if (settings_.has_config_file) words.insert(words.begin() + 1, home_ / "redis.conf");
    if (has_ipv6()) words.emplace_back("::1");  // Redis 6.0 has no syntax for an optional address.
    const auto add = [&words](const std::vector<std::string>& extra) {
        words.insert(words.end(), extra.begin(), extra.end());
    };
    if (settings_.tls != nullptr) {
        add({"--tls-port", std::to_string(tls_port_), "--tls-ca-cert-file", settings_.tls->ca(), "--tls-cert-file",
             settings_.tls->server_certificate(), "--tls-key-file", settings_.tls->server_key(), "--tls-auth-clients",
             settings_.tls_client_certificate ? "yes" : "no"});
    }
    if (!settings_.password.empty()) add({"--requirepass", settings_.password});
    add(settings_.arguments);
    return words;
}

bool server_process::launch() {
    process_ = process::start(command_line(), {.output = home_ / "redis.log", .directory = home_.path()});
    const bool settled = eventually(std::chrono::seconds{10}, [&] { return ready() || !process_.running(); });
    if (settled && process_.running()) return true;
    const std::string output = log();
    process_.sigkill();
    if (output.find("ddress already in use") != std::string::npos) return false;
    throw std::runtime_error{"redis-server did not start; its log:\n" + output};
}

bool server_process::ready() const {
    const auto output = ping_reply(unix_socket());
    return !output.empty() && !output.starts_with("-LOADING");
}

void server_process::start_again() {
    process_.sigkill();
    const bool is_listening = launch();
    if (!is_listening)
        throw std::runtime_error{"port " + std::to_string(port_) + " was taken while the server was down"};
}

bool server_process::has_ipv6() const try {
    return static_cast<bool>(listen_on(address::tcp(0, "::1")));
} catch (const std::exception&) {
    return false;
}

address server_process::unix_socket() const { return address::unix_socket(home_ / "redis.sock"); }

std::string server_process::log() const {
    std::ostringstream text;
    text << std::ifstream{home_ / "redis.log"}.rdbuf();
    return text.str();
}

std::string chosen_server() {
    const char* const chosen = std::getenv("TRANCA_TEST_SERVER");
    return chosen != nullptr && *chosen != '\0' ? chosen : "redis-server";
}

}  // namespace tranca::testing
