// Helpers for testing tranca::managed::async.
#pragma once

#include <poll.h>

namespace tranca::testing {

/// An event loop that runs completion handlers on the test's thread.
class event_loop : public async::event_queue {
public:
    /// Runs completion handlers until `is_done` returns true. Returns false on timeout.
    [[nodiscard]] bool run_until(std::chrono::milliseconds limit, const std::function<bool()>& is_done) {
        for (const deadline end{limit}; !end.expired();) {
            run();
            if (is_done()) return true;
            pollfd completions{descriptor(), POLLIN, 0};
            ::poll(&completions, 1, 5);  // The timeout is short because another thread may make `is_done` true.
        }
        return false;
    }
};

/// The return type of a fire-and-forget coroutine.
struct background {
    struct promise_type {
        [[nodiscard]] background get_return_object() const noexcept { return {}; }
        [[nodiscard]] std::suspend_never initial_suspend() const noexcept { return {}; }
        [[nodiscard]] std::suspend_never final_suspend() const noexcept { return {}; }
        void return_void() const noexcept {}
        [[noreturn]] void unhandled_exception() const noexcept { std::terminate(); }
    };
};

}  // namespace tranca::testing
