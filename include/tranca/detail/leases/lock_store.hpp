#pragma once

#include <string>
#include <string_view>

#include <tranca/detail/leases/holder_store.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A string key that holds the owner token of a lock.
class lock_store final : public holder_store {
public:
    lock_store(const connection& server, std::string_view name, const naive_lock_options& options);

    lock_store(const connection& server, std::string_view name, const lock_options& options);

    arguments release_command(const std::string& owner) const override;

    arguments extend_command(const std::string& owner) const override;

    store_kind kind() const noexcept override { return store_kind::lock; }

private:
    std::string ttl_ms_;  // Empty for a naive_lock.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/leases/lock_store.ipp>
#endif
