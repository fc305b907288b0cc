#pragma once

#include <string>
#include <string_view>

#include <tranca/detail/leases/server_store.hpp>
#include <tranca/detail/protocol/lock_scripts.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A string key that holds the owner token of a lock.
class lock_store : public server_store {
public:
    lock_store(const connection& server, std::string_view name, const naive_lock_options& options)
        : server_store(server, options.prefix, name, std::nullopt) {}

    lock_store(const connection& server, std::string_view name, const lock_options& options)
        : server_store(server, options.prefix, name, lease_terms{options.ttl, options.margin}) {}

    arguments release_command(const std::string& owner) const override {
        return {"EVAL", check_and_delete, "1", key, owner};
    }

    arguments extend_command(const std::string& owner) const override {
        return {"EVAL", check_and_expire, "1", key, owner, ttl_ms};
    }

    release_permissions permissions() const noexcept override { return release_permissions::lock; }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
