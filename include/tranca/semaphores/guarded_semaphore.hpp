#pragma once

/// @file
/// A semaphore whose acquire attempts are serialized by a lock.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <tranca/locks/px_lock.hpp>
#include <tranca/semaphores/fair_semaphore.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// A counting semaphore that runs each attempt of a fair_semaphore under a px_lock, so that no client can overtake
/// another. This is stage 6 of the tutorial. An acquire takes five round trips. The first checks whether the semaphore
/// is full, so that waiters do not take the lock. A very short try_acquire_for() may give up on that lock although
/// permits are free, whereas try_acquire() waits for it.
///
/// @code
/// const tranca::guarded_semaphore calls{connection, "api-calls", 5};
/// if (auto permit = calls.try_acquire_for(5s)) do_work();
/// @endcode
///
/// Releasing and extending do not take the px_lock. As for a fair_semaphore, the guard releases with `remove_permit`
/// and extends with `refresh_permit`. Both scripts are in detail/leases/permit_store.hpp.
///
/// **Failure mode:** a client that crashes while it holds the px_lock makes the semaphore busy until the lock expires.
/// A fast clock also still expires the permits of others. atomic_semaphore fixes both.
///
/// **All clients must use the same TTL**, because each one expires the permits of the others. **The name is the whole
/// key**, so an attempt deletes the members of any other sorted set with that name.
///
/// The keys are those of fair_semaphore and lock:NAME. An attempt may cancel any WATCH on a borrowed context.
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
///
/// Source: *Redis in Action*, section 6.3.4, listing 6.17.
class guarded_semaphore final : public counting_semaphore {
public:
    /// Creates a handle to a semaphore, without contacting Redis.
    ///
    /// @param server The connection to use, of which this object and its guards keep a copy.
    /// @param name The main Redis key, which must not be empty or end in ":owner" or ":counter". In a Cluster, it needs
    ///     a hash tag, as in "{uploads}".
    /// @param limit The number of permits, which must be positive.
    /// @param options The TTL of a permit and related settings.
    /// @param helper The settings of the lock.
    /// @throws error with errc::invalid_argument for an invalid name, limit or option.
    guarded_semaphore(const connection& server, detail::lock_name name, std::int64_t limit,
                      const semaphore_options& options = {}, const helper_lock_options& helper = {})
        : guarded_semaphore(fair_semaphore{server, name, limit, options}, make_lock(server, name, helper),
                            helper.wait) {}

private:
    // Permits are released and extended exactly as those of the fair semaphore, so the base class is copied from it.
    guarded_semaphore(const fair_semaphore& permits, const px_lock& lock, milliseconds lock_wait)
        : counting_semaphore(permits), permits_(permits), lock_(lock), lock_wait_(lock_wait) {
        detail::require_not_negative(lock_wait, "wait");
    }

    static px_lock make_lock(const connection& server, std::string_view name, const helper_lock_options& helper) {
        if (helper.prefix.empty())
            throw error(errc::invalid_argument, "the prefix of the helper lock must not be empty");
        lock_options options{helper.ttl};
        options.prefix = helper.prefix;
        return {server, name, options};
    }

    // Releasing the helper lock may use up the permit's lease, so the attempt gets a second chance.
    guard attempt(detail::lock_wait* wait) const override {
        // A wait polls anyway, but try_acquire() should not report a full semaphore just because the lock is busy.
        const auto timeout = wait == nullptr ? lock_wait_ : milliseconds::zero();
        guard permit = poll_for_lock(timeout);
        if (is_expired(permit)) {
            permit.release();
            permit = poll_for_lock(timeout);
        }
        require_unexpired(permit);
        return permit;
    }

    guard poll_for_lock(milliseconds timeout) const {
        const auto deadline = detail::deadline_after(timeout);
        detail::backoff polling{milliseconds{2}, milliseconds{8}};  // The lock is held for only three round trips.
        for (;;) {
            auto outcome = attempt_under_lock();
            if (outcome) return std::move(*outcome);
            if (clock::now() >= deadline) return {};
            std::this_thread::sleep_for(polling.next_pause());
        }
    }

    // Returns an empty guard if the semaphore is full, and std::nullopt if only the lock is busy.
    std::optional<guard> attempt_under_lock() const {
        // After counting, the connection resends its failed releases. If any has finished, a permit may be free
        // although the count said otherwise.
        const auto earlier_releases = store().unconfirmed().finished_count();
        const bool is_full = count_free_permits() == 0;
        const bool may_be_free_now = store().unconfirmed().finished_count() != earlier_releases;
        if (is_full && !may_be_free_now) return guard{};

        guard locked = try_acquire_without_events(lock_);
        if (locked.empty()) return std::nullopt;
        guard permit = server_primitive::attempt(nullptr);

        // If the lock has expired in the meantime, another client may have overtaken this one.
        if (!locked) throw error(errc::timeout, "the attempt took longer than the TTL of the helper lock");
        const auto unlocked = locked.release();
        if (unlocked == release_result::expired || unlocked == release_result::taken) return guard{};
        return permit;
    }

    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        return permits_.try_claim(redis, owner);
    }

    // If the application's client resends a claim, both executions get the same rank, so "full" needs no second check.
    bool confirm_claim(detail::claim_requests& /*redis*/, const std::string& /*owner*/) const override { return false; }

    std::int64_t count_holders() const override { return permits_.count_holders(); }

    fair_semaphore permits_;
    px_lock lock_;
    milliseconds lock_wait_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
