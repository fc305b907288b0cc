#pragma once

#include <string>

#include <tranca/detail/system/host.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

/// Returns process_id() without a system call, because tranca checks for fork() five times per lock.
[[nodiscard]] int cached_process_id() noexcept;

/// Returns "<host>:<pid>", which identifies a holder.
[[nodiscard]] std::string process_label();

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/system/process_identity.ipp>
#endif
