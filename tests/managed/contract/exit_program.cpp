// A program that terminates in one of several ways while a static guard holds a lock.
//
//     contract_exit_program URL return|exit|quick_exit|throw|abort|server_down|working|waiting
//
// The client is constructed before the guard, so it is destroyed after it. With "server_down", the program handles an
// error and shuts the server down before it exits. With "working", another thread keeps acquiring and releasing a
// static mutex, and with "waiting" that thread is blocked on it.
#include <atomic>
#include <cstdlib>
#include <stdexcept>
#include <string_view>
#include <thread>

#include <tranca/managed.hpp>

namespace {

tranca::managed::client& redis(const char* url) {
    static tranca::managed::client instance{url};
    return instance;
}

tranca::managed::guard& held() {
    static tranca::managed::guard instance;
    return instance;
}

std::atomic<bool> worker_started{false};

void use_from_another_thread(std::string_view name) {
    static const tranca::managed::mutex shared{redis(nullptr), name};
    std::thread{[] {
        try {
            for (;;) {
                worker_started = true;
                const auto guard = shared.acquire();
            }
        } catch (const tranca::error& failure) {
            if (failure.code() != tranca::errc::stopped) throw;
        }
    }}.detach();
    while (!worker_started)
        std::this_thread::yield();
    std::this_thread::sleep_for(std::chrono::milliseconds{10});  // Gives the worker time to enter the library.
}

}  // namespace

// The state of a static lock is leaked on purpose while another thread may use it.
extern "C" int __lsan_is_turned_off() { return worker_started ? 1 : 0; }
// The worker never finishes, so it may not join the thread that opens its connection. Data races are still reported.
extern "C" const char* __tsan_default_options() { return "report_thread_leaks=0"; }

int main(int argc, char** argv) {
    if (argc != 3) return 2;
    // Keeps the process alive for a moment after the client is destroyed.
    std::atexit([] { std::this_thread::sleep_for(std::chrono::milliseconds{20}); });
    auto& where = redis(argv[1]);
    held() = tranca::managed::mutex{where, "thing", {.ttl = std::chrono::minutes{1}}}.acquire();
    if (held().lost().stop_requested()) return 3;  // lost() starts the I/O thread, which must not block the exit.
    const std::string_view how = argv[2];
    for (const auto* const command : {"NOSUCHCOMMAND", "SHUTDOWN"})
        try {
            if (how == "server_down") where.command(command, "NOSAVE");
        } catch (const tranca::error&) {
            // Both commands are expected to fail.
        }
    if (how == "working") use_from_another_thread("other");
    if (how == "waiting") use_from_another_thread("thing");
    if (how == "exit") std::exit(0);
    if (how == "quick_exit") std::quick_exit(0);
    if (how == "throw") throw std::runtime_error{"nobody catches this"};
    if (how == "abort") std::abort();
    return 0;
}
