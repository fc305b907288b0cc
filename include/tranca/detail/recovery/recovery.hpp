#pragma once

#include <atomic>
#include <string_view>

#include <tranca/detail/recovery/recovery_policy.hpp>
#include <tranca/detail/recovery/unconfirmed_releases.hpp>
#include <tranca/detail/session/session.hpp>
#include <tranca/detail/util/backoff.hpp>
#include <tranca/detail/util/process_local.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// What a connection remembers of its failures from one operation to the next.
struct recovery_state {
    process_local<unconfirmed_releases> releases;  ///< A forked child releases nothing for its parent.
    std::atomic<bool> has_timed_out{false};
};

/// Runs the requests of one operation, such as an extension, and retries them as recovery_policy decides. Once Redis
/// has answered a lock operation, this class also resends the connection's *unconfirmed releases*. Those are earlier
/// releases that have failed, and the cleanups of failed claims that may have taken their lock.
class recovery {
public:
    /// `key` is the lock's key, or empty for a command of the application. The string must outlive this object.
    recovery(session& redis, recovery_state& shared, operation kind, std::string_view key = {}) noexcept
        : redis_(redis),
          shared_(shared),
          kind_(kind),
          key_(key),
          policy_(kind, redis.can_reconnect(), shared.has_timed_out) {}

    /// Calls `requests` until it succeeds or the policy gives up.
    template <class Requests>
    auto run(const Requests& requests) {
        for (;;) {
            try {
                auto result = requests();
                on_success();
                return result;
            } catch (const error& failure) {
                const bool may_retry = on_failure(failure);
                if (!may_retry) rethrow_with_context(failure);
            }
        }
    }

    /// Returns whether any of the failed requests may have taken effect.
    [[nodiscard]] effect outcome() const noexcept { return policy_.outcome(); }

    [[nodiscard]] bool may_run_later() const noexcept { return policy_.may_run_later(); }

private:
    void on_success();
    [[nodiscard]] bool on_failure(const error& failure);
    [[noreturn]] void rethrow_with_context(const error& failure) const;

    void repeat_releases();
    bool send(const arguments& release);

    session& redis_;
    recovery_state& shared_;
    const operation kind_;
    const std::string_view key_;
    const clock::time_point start_ = clock::now();
    recovery_policy policy_;
    backoff migration_{milliseconds{1}, milliseconds{50}};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/recovery/recovery.ipp>
#endif
