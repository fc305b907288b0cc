#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <cstdint>
#include <string_view>

#include <tranca/acquirable.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2 {

class client;

/// At most `limit` holders at a time, across processes and machines that use the same Redis.
///
///     tranca::semaphore calls{redis, "calls:acme", 5};
///     tranca::guard one = calls.acquire();
///     tranca::guard three = calls.weighted(3).acquire();   // all or nothing
///
/// Guarantees
/// - Never more than the limit, whatever the clients' clocks say: the server counts.
/// - Each holder has a lease of its own, which is renewed. One that crashes blocks its permits for its ttl.
/// - Waiters are served in the order of their arrival, whatever their weights. A try fails while anybody waits.
/// - The limit is recorded on the server. A client that declares another one is refused with errc::limit_differs.
///
/// Not guaranteed
/// - What no lease can guarantee: see mutex.
/// - That a recorded limit lasts. It expires client_options::max_clock_setback after the last lease would have ended,
///   and at most twice that time after the last release.
/// - That a killed waiter delays nobody. If it wanted several permits, smaller requests may wait up to 3 s longer.
/// - A constant cost for numbered permits, because an attempt reads the numbers of all holders. With a thousand
///   holders, that takes the server a few milliseconds.
///
/// On the server a name costs two keys while it is in use; two more if it has waiters.
class TRANCA_API semaphore : public acquirable {
public:
    /// Throws errc::invalid_argument for a bad name or option, or unless 0 < limit <= 2^31. No I/O.
    semaphore(const client& redis, std::string_view name, std::int64_t limit, const semaphore_options& options = {});
    // Give the client a name.
    semaphore(const client&&, std::string_view, std::int64_t, const semaphore_options& = {}) = delete;

    /// The same semaphore, of which each acquisition takes `count` permits, at most 1,000. Throws
    /// errc::invalid_argument. No I/O.
    [[nodiscard]] semaphore weighted(std::int64_t count) const;

    /// As declared by this object. No I/O.
    [[nodiscard]] std::int64_t limit() const noexcept;

    /// How many permits are free now. One round trip; the server lists all holders.
    [[nodiscard]] std::int64_t available() const;

    /// Takes over what another process has given away by guard::hand_off(), and renews it as usual.
    /// It gets as many permits as were handed off. Numbered ones keep their numbers, and get a larger fence.
    ///
    ///     if (tranca::guard held = calls.adopt(text)) finish_the_job();     // empty: too late, or already adopted
    ///
    /// At most one adopter succeeds, except across a failover. It takes one round trip, or three with `replicas`.
    /// After a lost reply or a temporary failure it retries for up to 10 s and less than the TTL, and then throws.
    /// Such an error never releases the lock. Unless it is in_doubt(), the offer remains and can be adopted again.
    /// Throws errc::invalid_argument for a text that is garbled or of another lock, and sends nothing then.
    [[nodiscard]] guard adopt(std::string_view text) const;

    /// Changes the limit for everybody, until the semaphore has not been used for a day. Meanwhile the limits that
    /// clients declare are not compared. Nobody loses a permit by it. One round trip.
    void set_limit(std::int64_t limit) const;

private:
    explicit semaphore(std::shared_ptr<const detail::lock> impl) noexcept : acquirable(std::move(impl)) {}
};

}  // namespace tranca::inline v2
