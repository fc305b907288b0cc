#pragma once

#include <string>
#include <string_view>
#include <vector>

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

    std::vector<std::string> lock_keys() const override { return {key}; }

private:
    std::string ttl_ms_;  // Empty for a naive_lock.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/leases/lock_store.ipp>
#endif
