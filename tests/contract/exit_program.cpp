// exit_program: a process that ends in one of several ways while a static guard holds a lock.
//
//     contract_exit_program URL return|exit|quick_exit|throw|abort|alone|working|waiting
//
// The client stands before the guard, so that it is destroyed after it. "alone": it has handled an error before, and
// the server has gone when it ends. "working", "waiting": another thread acquires and releases a static mutex, or waits
// for it.
#include <atomic>
#include <cstdlib>
#include <stdexcept>
#include <string_view>
#include <thread>

#include <tranca/tranca.hpp>

namespace {

tranca::client& redis(const char* url) {
    static tranca::client instance{url};
    return instance;
}

tranca::guard& held() {
    static tranca::guard instance;
    return instance;
}

std::atomic<bool> has_begun{false};  // the other thread

void use_from_another_thread(std::string_view name) {
    static const tranca::mutex shared{redis(nullptr), name};
    std::thread{[] {
        try {
            for (;;) {
                has_begun = true;
                const auto guard = shared.acquire();
            }
        } catch (const tranca::error& failure) {
            if (failure.code() != tranca::errc::stopped) throw;
        }
    }}.detach();
    while (!has_begun)
        std::this_thread::yield();
    std::this_thread::sleep_for(std::chrono::milliseconds{10});  // in the middle of its work, whatever that is then
}

}  // namespace

// The state of a static lock is leaked on purpose while another thread may use it.
extern "C" int __lsan_is_turned_off() { return has_begun ? 1 : 0; }
// The other thread never ends, so it may not get to join the thread that opens its connection. Races are still reported.
extern "C" const char* __tsan_default_options() { return "report_thread_leaks=0"; }

int main(int argc, char** argv) {
    if (argc != 3) return 2;
    std::atexit([] { std::this_thread::sleep_for(std::chrono::milliseconds{20}); });  // after the client's end
    auto& where = redis(argv[1]);
    held() = tranca::mutex{where, "thing", {.lease = {.ttl = std::chrono::minutes{1}}}}.acquire();
    if (held().lost().stop_requested()) return 3;  // starts the timer thread, which must not block the exit
    const std::string_view how = argv[2];
    for (const auto* const command : {"NOSUCHCOMMAND", "SHUTDOWN"})
        try {
            if (how == "alone") where.command(command, "NOSAVE");
        } catch (const tranca::error&) {
            // As expected of both.
        }
    if (how == "working") use_from_another_thread("other");
    if (how == "waiting") use_from_another_thread("thing");
    if (how == "exit") std::exit(0);
    if (how == "quick_exit") std::quick_exit(0);
    if (how == "throw") throw std::runtime_error{"nobody catches this"};
    if (how == "abort") std::abort();
    return 0;
}
