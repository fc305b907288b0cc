#pragma once

#include <tranca/detail/leases/lock_store.hpp>

#include <tranca/detail/protocol/lock_scripts.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE lock_store::lock_store(const connection& server, std::string_view name, const naive_lock_options& options)
    : server_store(server, options.prefix, name, std::nullopt) {}

TRANCA_INLINE lock_store::lock_store(const connection& server, std::string_view name, const lock_options& options)
    : server_store(server, options.prefix, name, lease_terms{options.ttl, options.margin}) {}

TRANCA_INLINE arguments lock_store::release_command(const std::string& owner) const {
    return {"EVAL", check_and_delete, "1", key, owner};
}

TRANCA_INLINE arguments lock_store::extend_command(const std::string& owner) const {
    return {"EVAL", check_and_expire, "1", key, owner, ttl_ms};
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
