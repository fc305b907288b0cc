// Runs a function on another thread. Unlike std::async, this fails the test if the function throws and nobody asks for
// the result.
//
//     auto waiter = in_background([&] { return lock.acquire(); });
//     EXPECT_TRUE(is_granted(waiter.get()));
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <exception>
#include <future>
#include <utility>

namespace tranca::testing {

template <class Result>
class checked_future {
public:
    checked_future() = default;
    explicit checked_future(std::future<Result> future) : future_{std::move(future)} {}
    checked_future(checked_future&&) noexcept = default;
    checked_future& operator=(checked_future other) noexcept {
        std::swap(future_, other.future_);
        return *this;
    }

    /// Waits for the function to end.
    ~checked_future() {
        try {
            if (valid()) static_cast<void>(get());
        } catch (const std::exception& failure) {
            ADD_FAILURE() << "a background thread threw: " << failure.what();
        } catch (...) {
            ADD_FAILURE() << "a background thread threw an unknown exception";
        }
    }

    Result get() { return future_.get(); }
    void wait() const { future_.wait(); }
    [[nodiscard]] bool valid() const { return future_.valid(); }
    [[nodiscard]] std::future_status wait_for(std::chrono::nanoseconds limit) const { return future_.wait_for(limit); }

private:
    std::future<Result> future_;
};

template <class Function, class... Arguments>
[[nodiscard]] auto in_background(Function function, Arguments... arguments) {
    return checked_future{std::async(std::launch::async, std::move(function), std::move(arguments)...)};
}

}  // namespace tranca::testing
