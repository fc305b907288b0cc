#pragma once

#include <exception>
#include <utility>

#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Calls a function at the end of the scope.
template <class Action>
class scope_exit {
public:
    explicit scope_exit(Action action) noexcept : action_(std::move(action)) {}
    scope_exit(const scope_exit&) = delete;
    ~scope_exit() { action_(); }

private:
    Action action_;
};

/// Calls a function if an exception leaves the scope. It must not live across a co_await.
template <class Action>
class scope_fail {
public:
    explicit scope_fail(Action action) noexcept : action_(std::move(action)) {}
    scope_fail(const scope_fail&) = delete;
    ~scope_fail() {
        if (std::uncaught_exceptions() > exceptions_before_) action_();
    }

private:
    Action action_;
    int exceptions_before_ = std::uncaught_exceptions();
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
