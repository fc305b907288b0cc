#include "support/redis_server.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <map>
#include <stdexcept>

#include "support/deadline.hpp"
#include "support/socket.hpp"

namespace tranca::testing {
namespace {

std::string percent_encoded(std::string_view text) {
    constexpr std::string_view digits = "0123456789ABCDEF";
    std::string result;
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        if (std::isalnum(byte) != 0 || c == '-' || c == '.' || c == '_' || c == '~') {
            result += c;
        } else {
            (result += '%') += digits[byte >> 4U];
            result += digits[byte & 15U];
        }
    }
    return result;
}

std::filesystem::path log_directory() {
    const char* const chosen = std::getenv("TRANCA_TEST_LOGS");
    return chosen != nullptr && *chosen != '\0' ? std::filesystem::path{chosen}
                                                : std::filesystem::temp_directory_path() / "tranca-test-logs";
}

}  // namespace

redis_server::~redis_server() {
    sigkill();  // No clean shutdown is needed, because the data directory is about to be removed.
    keep_log();
}

std::string redis_server::authority() const {
    return settings_.password.empty() ? "" : ":" + percent_encoded(settings_.password) + "@";
}

std::string redis_server::url(int database) const {
    return "redis://" + authority() + tcp().text() + (database == 0 ? "" : "/" + std::to_string(database));
}

std::string redis_server::url_as(std::string_view user, std::string_view password) const {
    return "redis://" + percent_encoded(user) + ":" + percent_encoded(password) + "@" + tcp().text();
}

redis_value redis_server::command(const command_args& words) {
    const std::lock_guard lock{control_mutex_};
    try {
        if (!control_) control_.emplace(unix_socket(), raw_options{.password = settings_.password});
        return control_->command(words);
    } catch (const raw_error&) {
        control_.reset();  // Otherwise the next command could receive the late reply to this one.
        throw;
    }
}

redis_value redis_server::checked_command(const command_args& words) {
    auto reply = command(words);
    if (reply.is_error()) throw raw_error{words.at(0) + ": " + reply.text};
    return reply;
}

raw_client redis_server::raw() const { return raw_client{tcp(), {.password = settings_.password}}; }

std::int64_t redis_server::foreign_connections() {
    const auto is_foreign = [](const std::string& line) { return line.find(" name=tranca-test ") == line.npos; };
    return std::ranges::count_if(checked_command({"CLIENT", "LIST"}).lines(), is_foreign);
}

void redis_server::set_password(const std::string& password) {
    checked_command({"CONFIG", "SET", "requirepass", password});
    settings_.password = password;
    const std::lock_guard lock{control_mutex_};
    control_.reset();  // The next command reconnects with the new password.
}

void redis_server::clear() {
    resume();
    if (!running()) start_again();
    command({"CLIENT", "UNPAUSE"});  // May fail, because Redis 6.0 lacks it.
    // A client from the previous test may still be releasing locks in the background.
    static_cast<void>(eventually(std::chrono::seconds{2}, [&] { return foreign_connections() == 0; }));
    checked_command({"FLUSHALL"});
    checked_command({"SCRIPT", "FLUSH"});
    checked_command({"CONFIG", "RESETSTAT"});
}

void redis_server::keep_log() const noexcept {
    const auto& tests = *::testing::UnitTest::GetInstance();
    const bool has_failed =
        tests.current_test_info() == nullptr ? tests.Failed() : tests.current_test_info()->result()->Failed();
    // GoogleTest records an exception as a failure only after the test's local servers have been destroyed.
    const bool wanted = has_failed || std::uncaught_exceptions() > 0;
    try {
        if (!wanted || !std::filesystem::exists(directory() / "redis.log")) return;
        const auto name = "redis-" + std::to_string(::getpid()) + "-" + std::to_string(port()) + ".log";
        std::filesystem::create_directories(log_directory());
        std::filesystem::copy_file(directory() / "redis.log", log_directory() / name,
                                   std::filesystem::copy_options::overwrite_existing);
        std::cerr << "redis-server log: " << (log_directory() / name).string() << '\n';
    } catch (const std::exception& error) {
        std::cerr << "a server log could not be kept: " << error.what() << '\n';
    }
}

redis_server& empty_server(std::size_t index) {
    static std::map<std::size_t, redis_server> servers;
    auto& server = servers.try_emplace(index).first->second;
    server.clear();
    return server;
}

std::vector<std::string> fast_replication() {
    return {"--repl-diskless-sync", "yes",    "--repl-diskless-sync-delay", "0",
            "--repl-diskless-load", "swapdb", "--repl-ping-replica-period", "1"};
}

}  // namespace tranca::testing
