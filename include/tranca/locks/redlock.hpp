#pragma once

/// @file
/// A lock on a majority of several independent Redis masters.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include <tranca/acquirable.hpp>
#include <tranca/detail/protocol/fence.hpp>
#include <tranca/detail/protocol/helper_key.hpp>
#include <tranca/detail/quorum/majority_store.hpp>
#include <tranca/detail/waiting/lock_wait.hpp>
#include <tranca/quorum.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// A lock on several independent masters, which is held while a majority of them have its key. One server can
/// forget a lock in a failover, whereas this lock can be acquired while any minority is down, silent or slow. A lock
/// that was won on a bare majority cannot be renewed once one of those masters fails, unless an earlier renewal has set
/// the key elsewhere.
///
/// The lock is busy if a majority answers without granting it, and it is an error if no majority answers. Its guards
/// reject commit() and transaction(). Extend a detached token while at least a tenth of its TTL is left, because that
/// is how long the masters have to confirm it before extend() counts the lock as lost. Do not rely on a token after its
/// release() has failed, because the quorum repeats that release with its next request.
///
/// Rivals that ask at the same moment can split the vote so that nobody wins. try_acquire() then votes again after a
/// short pause, up to five times in all, so it is unlikely but possible that all of them find a free lock busy.
///
/// The guard releases and extends by sending the `check_and_delete` or `check_and_expire` script of a px_lock to every
/// master. An extension needs a majority before the old lease ends, and then restores the key on the masters that lack
/// it. detail/quorum/majority_store.hpp has the steps.
///
/// **Failure mode:** a master that forgets the key, or whose clock jumps ahead, can give a second client a majority.
/// **Keep a master that has lost its data down for the longest TTL**, or use `appendfsync always`.
///
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
///
/// Source: the Redis documentation, "Distributed Locks with Redis".
class redlock final : public acquirable {
public:
    /// Creates a handle to a lock, without contacting Redis.
    ///
    /// @param masters The quorum to use, of which this object and its guards keep a copy.
    /// @param name A non-empty name, which is appended to the key prefix.
    /// @param options The TTL and related settings. The margin adds to a built-in allowance of 0.1% for clock drift.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    redlock(const quorum& masters, detail::lock_name name, const lock_options& options = {})
        : acquirable(std::make_shared<detail::majority_store>(masters.state_, name, options),
                     {options.poll, options.max_poll}) {}

    /// Returns a handle to the same lock whose guards have a fencing token, which takes a second round trip. The
    /// masters remember the last token for 15 minutes. After that, or after a loss of data, tokens follow their clocks.
    [[nodiscard]] redlock fenced() const {
        redlock result = *this;
        result.fences_key_ = detail::helper_key(main_key(), "fences");
        return result;
    }

private:
    [[nodiscard]] const detail::majority_store& store() const noexcept { return store_as<detail::majority_store>(); }

    struct outcome {
        guard held;
        bool is_split = false;  // Whether the vote was lost although some masters had granted the lock.
        clock::duration elapsed{};
    };

    outcome run_algorithm() const {
        // Step 1: note the time.
        const auto start = clock::now();
        const auto lease_end = store().new_lease_end();

        // Step 2: set the same key to the same random value on all masters.
        const auto owner = store().new_owner_token();
        const auto claims = store().masters.ask(claim_request(owner));
        auto votes = claims;
        std::optional<std::uint64_t> fence;
        if (fences_key_ && claims.is_won()) {  // A fenced lock also has to win a second vote, on its fencing token.
            fence = claims.highest_fence + detail::fences_per_grant;
            votes = record_fence(owner, *fence);
        }

        // Steps 3 and 4: a majority in time gives the lock, for what is left of the lease.
        if (votes.is_won()) {
            guard held = make_guard(owner, lease_end, fence);
            require_unexpired(held);
            return {std::move(held)};
        }

        // Step 5: otherwise, release it wherever it may have been set.
        const auto elapsed = clock::now() - start;
        store().masters.withdraw(claims, store().release_request(owner));
        if (!votes.is_answered()) throw votes.no_majority();
        const bool is_split = claims.count(detail::vote::yes) > 0;
        return {guard{}, is_split, elapsed};
    }

    outcome run_round(int round) const {
        try {
            return detail::with_one_retry([this] { return run_algorithm(); });
        } catch (const error& failure) {
            if (round == 1) throw;
            // An earlier round may have left its key on some masters.
            throw detail::with_effect(failure, effect::in_doubt);
        }
    }

    // After a split vote, nobody may hold the lock. A wait retries anyway, but has to back off, because rivals that
    // retry soon keep passing the masters around in groups too small to win. A caller without time to wait gets a few
    // more rounds with shorter pauses, but only while its rivals withdraw too.
    guard attempt(detail::lock_wait* wait) const override {
        constexpr int max_rounds = 5;
        constexpr milliseconds longest_backoff{1'000};
        store().check_permissions();
        for (int round = 1;; ++round) {
            auto result = run_round(round);
            if (!result.is_split) return std::move(result.held);

            const auto backoff = detail::with_jitter(std::min<clock::duration>(16 * result.elapsed, longest_backoff));
            if (wait != nullptr && wait->has_time_left()) {
                wait->delay_next_poll(backoff);
                return {};
            }
            if (round == max_rounds || !store().is_free()) return {};
            std::this_thread::sleep_for(backoff / 4);
        }
    }

    [[nodiscard]] detail::quorum_request claim_request(const std::string& owner) const {
        if (!fences_key_) {
            arguments set{"SET", main_key(), owner, "NX", "PX", store().ttl_ms};
            return {detail::request_kind::claim, detail::reply_format::flag, owner, std::move(set)};
        }
        arguments eval{"EVAL", detail::fenced_claim_script(), 2, main_key(), *fences_key_, owner, store().ttl_ms};
        return {detail::request_kind::claim, detail::reply_format::stream_id, owner, std::move(eval)};
    }

    // A token exceeds all that the masters have proposed, and is valid once a majority has recorded it. XADD accepts
    // only an ID above its last, and any two majorities overlap, so no later holder gets an equal or smaller token.
    [[nodiscard]] detail::tally record_fence(const std::string& owner, std::uint64_t fence) const {
        constexpr std::string_view record = R"lua(
local lock, fences, owner, id = KEYS[1], KEYS[2], ARGV[1], ARGV[2]
if redis.call('GET', lock) ~= owner then return 0 end
local added = redis.pcall('XADD', fences, 'MAXLEN', '0', id, 'f', '1')
if not added.err then return redis.call('PEXPIRE', fences, '900000') end
if string.find(added.err, 'equal or smaller') then return 0 end
return added
)lua";
        const arguments command{"EVAL", record, 2, main_key(), *fences_key_, owner, detail::id_of(fence)};
        return store().masters.ask({detail::request_kind::upkeep, detail::reply_format::flag, owner, command});
    }

    std::optional<std::string> fences_key_;  // Set by fenced().
};

}  // namespace TRANCA_ABI
}  // namespace tranca
