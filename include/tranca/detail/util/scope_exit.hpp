#pragma once

#include <utility>

namespace tranca::inline v1::detail {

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

}  // namespace tranca::inline v1::detail
