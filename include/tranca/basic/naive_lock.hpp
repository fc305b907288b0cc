#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <tranca/basic/acquirable.hpp>
#include <tranca/detail/basic/lock_store.hpp>

namespace tranca {
inline namespace v2 {
namespace basic {

/// Stage 1: a lock that is a single SETNX. Whoever creates the key holds the lock until they delete it.
///
/// **Failure mode:** the key has no TTL, so a holder that crashes or loses its connection keeps the lock forever.
/// timeout_lock fixes this.
///
/// Source: *Redis in Action*, section 6.2.3, listing 6.8.
class naive_lock final : public acquirable {
public:
    /// Refers to the lock called `name` on `server`, without sending anything.
    /// @throws error with errc::invalid_argument for an empty name or a bad option.
    naive_lock(connection& server, std::string_view name, const naive_lock_options& options = {})
        : acquirable(std::make_shared<detail::lock_store>(server, name, options), options.poll) {}

private:
    bool try_claim(const std::string& owner) const override {
        return redis().command({"SETNX", main_key(), owner}).succeeded();
    }
};

}  // namespace basic
}  // namespace v2
}  // namespace tranca
