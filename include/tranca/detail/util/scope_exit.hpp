#pragma once

#include <utility>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Calls a function at the end of the scope, even after an exception.
template <class Function>
class scope_exit {
public:
    explicit scope_exit(Function function) : function_(std::move(function)) {}
    scope_exit(const scope_exit&) = delete;
    ~scope_exit() { function_(); }

private:
    Function function_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
