// event_loop: runs the completions of tranca::async in a test.
#pragma once

#include <poll.h>

namespace tranca::testing {

/// The event loop of a test: runs completions on the thread of the test.
class event_loop : public async::event_queue {
public:
    /// Runs completions until `is_done`.
    [[nodiscard]] bool run_until(std::chrono::milliseconds limit, const std::function<bool()>& is_done) {
        for (const deadline end{limit}; !end.expired();) {
            run();
            if (is_done()) return true;
            pollfd completions{descriptor(), POLLIN, 0};
            ::poll(&completions, 1, 5);  // another thread may make `is_done` true
        }
        return false;
    }
};

/// A coroutine that nobody waits for.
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
