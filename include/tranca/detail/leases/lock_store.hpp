#pragma once

#include <string>
#include <string_view>

#include <tranca/detail/leases/server_store.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A string key that holds the owner token of a lock.
class lock_store : public server_store {
public:
    lock_store(const connection& server, std::string_view name, const naive_lock_options& options);

    lock_store(const connection& server, std::string_view name, const lock_options& options);

    arguments release_command(const std::string& owner) const override;

    arguments extend_command(const std::string& owner) const override;

    release_permissions permissions() const noexcept override { return release_permissions::lock; }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/leases/lock_store.ipp>
#endif
