#pragma once

/// @file
/// A lock on several names at once.

#include <memory>
#include <string>
#include <string_view>

#include <tranca/detail/leases/multi_lock_store.hpp>
#include <tranca/detail/leases/server_primitive.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// A lock on several names, which one script takes either all or not at all. A waiter holds none of them, so clients
/// cannot deadlock, whatever the order of their names.
///
/// @code
/// const tranca::multi_lock accounts{connection, {"{bank}:alice", "{bank}:bob"}, {10s}};
/// const auto held = accounts.acquire();
/// do_work();
/// @endcode
///
/// examples/market_under_several_locks.cpp shows a commit under several locks.
///
/// The guard extends, commits and releases under all the keys in one round trip. It is lost as soon as one of them is,
/// and then still releases the others. Each name excludes the px_lock or fenced_lock of that name, but
/// there are no fencing tokens. In a Cluster, the names need a common hash tag, as in `{bank}alice`.
///
/// The guard releases with the script `check_and_delete_each` and extends with `check_and_expire_all`, both in
/// detail/leases/multi_lock_store.hpp.
///
/// **Failure mode:** it needs a moment at which all the names are free, so busy single locks can starve it.
///
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
///
/// Source: *Redis in Action*, section 6.2.4, warns of the deadlock.
class multi_lock final : public detail::server_primitive {
public:
    /// Creates a handle to a set of locks, without contacting Redis. main_key() is the key that sorts first.
    ///
    /// @param server The connection to use, of which this object and its guards keep a copy.
    /// @param names From 1 to 100 non-empty strings, in braces or in a container. Each is appended to the key prefix,
    ///     and duplicates are ignored.
    /// @param options The TTL and related settings.
    /// @throws error with errc::invalid_argument for an invalid name or option, or too few or too many names.
    multi_lock(const connection& server, const detail::lock_names& names, const lock_options& options = {})
        : server_primitive(std::make_shared<detail::multi_lock_store>(server, detail::distinct_names(names), options),
                           {options.poll, options.max_poll}) {}

private:
    // A request that was sent twice succeeds if it finds its own keys.
    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        constexpr std::string_view set_all_or_none = R"lua(
local owner, ttl = ARGV[1], ARGV[2]
for _, key in ipairs(KEYS) do
  local holder = redis.call('GET', key)
  if holder and holder ~= owner then return 0 end
end
for _, key in ipairs(KEYS) do redis.call('SET', key, owner, 'NX', 'PX', ttl) end
return 1
)lua";
        const auto request = store_as<detail::multi_lock_store>().eval(set_all_or_none, owner);
        return redis.command(detail::words_of(request)).succeeded();
    }
};

}  // namespace TRANCA_ABI
}  // namespace tranca
