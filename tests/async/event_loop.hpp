#pragma once

namespace tranca::testing {

/// The event loop of a test: runs completions on the thread of the test.
class event_loop : public async::event_queue {
public:
    /// Runs completions until `is_done`.
    [[nodiscard]] bool run_until(std::chrono::milliseconds limit, const std::function<bool()>& is_done) {
        return eventually(limit, [&] {
            run();
            return is_done();
        });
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
