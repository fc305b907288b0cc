// Limits each account to five concurrent calls, across all threads and processes that share one Redis.
//
//     calls_per_account URL
//
// Six calls arrive for alice and two for bob. Start a second copy to see it share the limit, or end one with kill -9 to
// see its permits return within three seconds.

#include <chrono>
#include <cstdio>
#include <functional>
#include <future>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

namespace {

// Streams a response for five seconds, which is longer than the TTL. The guard renews the permit in the meantime.
std::string handle_call(tranca::connection& redis, const std::string& account) {
    const tranca::atomic_semaphore calls{redis, std::string{"calls:"} + account, 5, {3s}};
    const tranca::renewing_guard permit{calls.try_acquire()};  // Released at the end of the scope.
    if (permit.empty()) return "429 Too Many Requests";

    for (int chunk = 0; chunk < 10; ++chunk) {
        if (!permit) return "aborted, because the permit was lost";
        std::this_thread::sleep_for(500ms);  // Stands in for sending a chunk.
    }
    return "200 OK";
}

void run_worker(tranca::connection& redis, const std::string& account) {
    const auto status = handle_call(redis, account);
    fmt::print("{}: {}\n", account, status);
    std::fflush(stdout);
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc < 2) throw std::invalid_argument{"usage: calls_per_account URL"};
    auto options = tranca::connection_options::parse(argv[1]);
    options.command_timeout = 500ms;  // Leaves a renewal time for a retry.
    options.connect_timeout = 500ms;
    tranca::connection redis{options};  // All threads share it.

    std::vector<std::future<void>> workers;
    for (const char* const account : {"alice", "alice", "alice", "alice", "alice", "alice", "bob", "bob"})
        workers.push_back(std::async(std::launch::async, run_worker, std::ref(redis), account));
    for (auto& worker : workers)
        worker.get();
} catch (const std::exception& failure) {
    fmt::print(stderr, "{}\n", failure.what());
    return 1;
}
