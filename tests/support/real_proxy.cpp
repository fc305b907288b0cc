#include "support/real_proxy.hpp"

#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "support/deadline.hpp"

namespace tranca::testing {
namespace {

// Returns an empty string if the program is not installed. Debian puts twemproxy in /usr/sbin, which is not in the
// PATH of ordinary users.
std::string path_of_program(const std::string& program) {
    const char* const path = std::getenv("PATH");
    std::istringstream directories{std::string{path != nullptr ? path : ""} + ":/usr/sbin"};
    for (std::string directory; std::getline(directories, directory, ':');)
        if (auto file = directory + "/" + program; ::access(file.c_str(), X_OK) == 0) return file;
    return {};
}

bool accepts_connections(const address& listener) try {
    connect_to(listener);
    return true;
} catch (const std::system_error&) {
    return false;
}

}  // namespace

bool is_installed(const std::string& program) { return !path_of_program(program).empty(); }

real_proxy::real_proxy(const config_writer& configure) {
    for (int attempt = 0; attempt < 5; ++attempt) {  // Another process may take the port first.
        address_ = address::tcp(free_port());
        process_ = process::start(configure(address_, home_ / "settings"), {.output = home_ / "log"});
        const auto has_settled = [&] { return accepts_connections(address_) || !process_.running(); };
        if (eventually(std::chrono::seconds{10}, has_settled) && process_.running()) return;
    }
    std::ostringstream text;
    text << "the proxy did not start; its log:\n" << std::ifstream{home_ / "log"}.rdbuf();
    throw std::runtime_error{text.str()};
}

real_proxy real_proxy::twemproxy(const std::vector<address>& servers, hash_tags tags) {
    return real_proxy{[&](const address& listener, const std::string& file) {
        std::ofstream settings{file};
        settings << "pool:\n  listen: " << listener.text() << "\n  redis: true\n  hash: md5\n  distribution: modula\n";
        if (tags == hash_tags::respected) settings << "  hash_tag: \"{}\"\n";
        settings << "  servers:\n";
        for (std::size_t i = 0; i < servers.size(); ++i)
            settings << "   - " << servers[i].text() << ":1 shard" << i << '\n';
        const auto statistics_port = std::to_string(listener.port + 10'000);  // free_port() has checked this port too.
        return command_args{path_of_program("nutcracker"), "-c", file, "-a", "127.0.0.1", "-s", statistics_port};
    }};
}

}  // namespace tranca::testing
