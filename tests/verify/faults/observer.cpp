#include "verify/faults/observer.hpp"

#include <chrono>
#include <cstdlib>

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;

std::string name_of(const std::string& key) { return key.substr(key.find(':') + 1); }

}  // namespace

// A mutex is stored as a string. Permits are stored in a sorted set, scored by expiry, that may have expired members.
std::vector<std::string> owners_of(testing::raw_client& connection, const std::string& key) {
    if (const auto value = connection.command({"GET", key}); value.is_string()) return {value.text};
    const auto wall_time = std::chrono::system_clock::now().time_since_epoch() / 1ms;
    std::vector<std::string> owners;
    for (const auto& member : connection.command({"ZRANGEBYSCORE", key, std::to_string(wall_time), "+inf"}).items)
        owners.push_back(member.text);
    return owners;
}

std::vector<std::string> main_keys(testing::raw_client& connection) {
    auto keys = connection.keys();
    std::erase_if(keys, [](const std::string& key) {
        const bool is_semaphore = key.starts_with("semaphore:") || key.starts_with("atomic-semaphore:");
        return !(key.starts_with("lock:") || is_semaphore) || key.find('{') != std::string::npos;
    });
    return keys;
}

observer::observer(testing::redis_server& server, const std::filesystem::path& file)
    : server_{server},
      log_{file},
      observing_locks_{start_thread(&observer::observe_locks)},
      recording_stalls_{start_thread(&observer::record_stalls)} {}

std::jthread observer::start_thread(observation observe) const {
    return std::jthread{[this, observe](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
            try {
                (this->*observe)(stop);
            } catch (const testing::raw_error&) {  // the server restarts
                std::this_thread::sleep_for(20ms);
            }
        }
    }};
}

void observer::observe_locks(const std::stop_token& stop) const {
    auto connection = server_.raw();
    testing::monitor_reader monitor{server_};
    for (; !stop.stop_requested(); std::this_thread::sleep_for(100ms)) {
        record_owners(connection);
        record_longest_script(monitor);
    }
}

// A server that gets no CPU is not healthy. If a script causes the stall, bounded_scripts reports it.
void observer::record_stalls(const std::stop_token& stop) const {
    for (auto connection = server_.raw(); !stop.stop_requested(); std::this_thread::sleep_for(20ms)) {
        const auto sent = now();
        connection.command({"PING"});
        if (const auto time = now() - sent; time > 50 * per_ms)
            log_.write({.time = sent, .attempt = "stall", .value = time});
    }
}

// An owner consists of the owner token and the default label, "host:pid". Only the first permit of a grant has a label.
void observer::record_owners(testing::raw_client& connection) const {
    constexpr std::size_t token_length = 32;
    for (const auto& key : main_keys(connection)) {
        for (const auto& owner : owners_of(connection, key)) {
            const auto colon = owner.rfind(':');
            if (colon == std::string::npos) continue;
            log_.write({.operation = op::owner,
                        .lock = name_of(key),
                        .attempt = owner.substr(0, token_length),
                        .target = std::atoll(owner.c_str() + colon + 1)});
        }
    }
}

void observer::record_longest_script(testing::monitor_reader& monitor) const {
    constexpr std::size_t first_key = 3;  // EVALSHA digest count key
    record longest{.operation = op::script}, current = longest;
    for (const auto& command : monitor.take()) {
        if (command.is_from_script) {
            if (++current.value > longest.value) longest = current;
            continue;
        }
        current.value = 0;
        current.lock = command.arguments.size() > first_key ? name_of(command.arguments[first_key]) : "";
    }
    if (longest.value > 0) log_.write(longest);
}

}  // namespace tranca::faults_test
