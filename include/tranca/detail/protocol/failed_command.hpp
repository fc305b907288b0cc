#pragma once

#include <cstddef>

#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The error of one command in a transaction.
struct failed_command : error {
    failed_command(const error& cause, std::size_t position) : error(cause), index(position) {}

    std::size_t index;  ///< The position among the caller's commands, not counting MULTI.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
