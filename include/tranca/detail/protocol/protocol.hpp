#pragma once

// The commands of a lock or a semaphore, and what the replies mean.
//
//     request ask = lock.acquire(owner, attempt::first);
//     acquire_result received = lock.read(replies);                  // a grant or a refusal
//
// One immutable object for all acquisitions of a primitive. No I/O, no clock, thread-safe.

#include <span>
#include <variant>
#include <vector>

#include <tranca/detail/protocol/fence.hpp>
#include <tranca/detail/protocol/lease_times.hpp>
#include <tranca/detail/protocol/token.hpp>

namespace tranca::detail {

enum class attempt {
    first,        ///< The first or only one. If refused, it does not register the caller as a waiter.
    waiting,      ///< If refused, the caller sleeps on the wake list: a release must wake a waiter.
    after_sleep,  ///< The same after a sleep: other waiters may still sleep.
};

/// What an acquisition was given.
struct grant {
    std::uint64_t fence = 0;              ///< 0: none.
    std::vector<std::int64_t> permits{};  ///< Their numbers, for a numbered semaphore.
    bool is_lease_gone = false;  ///< Why an upgrade failed. True: the read lease expired. False: another upgrade waits.
};

/// Another owner has the lock, or all permits are taken.
struct refusal {
    milliseconds retry_after = milliseconds::max();  ///< Until the first blocking lease ends; max: unknown or never.
    std::size_t which = 0;                           ///< Index of the name that is taken.
    bool wake_another = false;                       ///< Another waiter may succeed: pass the wake-up on.
};

/// The lock was set, but got no fence. Release it, then retry with attempt::waiting.
struct incomplete {};

using acquire_result = std::variant<grant, refusal, incomplete>;

/// The result of a release or an extension: 1 done, 0 nothing was held, -1 another owner has it.
/// For an array of results, returns the smallest. Throws errc::protocol for anything else.
[[nodiscard]] std::int64_t result_of(const reply_view& received);

/// Redis checks its timers ten times a second, so a sleep on the server may last this much longer.
inline constexpr milliseconds server_timer_precision{100};

/// The BLPOP of a waiter.
[[nodiscard]] request sleep_on(std::string_view wake_list, milliseconds time);

/// How a held lock or permit is renewed and released.
class lease_commands {
public:
    /// Each kind needs its own ACL rights.
    enum class kinds { mutex, multi, semaphore, fair_semaphore, shared, ladder_lock, ladder_semaphore };

    lease_commands(kinds kind, key name) : kind_(kind), name_(std::move(name)) {}
    virtual ~lease_commands() = default;

    /// Releases what `owner` holds, if anything, and withdraws a waiter. One command; see result_of(). `held` is empty if the
    /// caller knows of no grant, as after a refusal or a lost reply.
    [[nodiscard]] virtual request release(const token& owner, const grant& held) const = 0;

    /// Sets the lease's remaining time. One command; see result_of().
    [[nodiscard]] virtual request extend(const token& owner, const grant& held, milliseconds ttl) const = 0;

    /// A release for an owner that holds nothing. It fails if the account may not release. One command.
    [[nodiscard]] virtual request probe(const token& nobody) const { return release(nobody, {}); }

    /// For the servers of a quorum: SET NX. Empty for other kinds than a mutex.
    [[nodiscard]] virtual request set_if_free(const token&, attempt) const { return {}; }

    /// The key. Errors and events show it, and it determines the Cluster node.
    [[nodiscard]] const key& name() const noexcept { return name_; }
    [[nodiscard]] kinds kind() const noexcept { return kind_; }

protected:
    [[nodiscard]] std::string_view main_key() const noexcept { return name_.bytes(); }
    [[nodiscard]] std::string key_for(std::string_view role) const { return helper_key(main_key(), role); }

private:
    kinds kind_;
    key name_;
};

/// Adds the commands that acquire the lock and wait for it.
class protocol : public lease_commands {
public:
    using lease_commands::lease_commands;

    /// One attempt, as one or several commands.
    [[nodiscard]] virtual request acquire(const token& owner, attempt how) const = 0;

    /// Reads the replies to acquire(), none of them an error. Throws errc::protocol for unexpected ones.
    [[nodiscard]] virtual acquire_result read(std::span<const reply> replies) const = 0;

    /// The list on which a refused waiter sleeps.
    [[nodiscard]] virtual std::string wake_list(const token& owner, const refusal& why) const = 0;

    /// How long a waiter may sleep before it has to ask again. The argument: for how long it has waited.
    [[nodiscard]] virtual clock::duration longest_sleep(clock::duration) const noexcept { return milliseconds{3'000}; }

    /// Does the first attempt use plain commands, which cost less than a script?
    [[nodiscard]] virtual bool has_plain_attempt() const noexcept { return false; }

    /// Does a repeated attempt with the same token return the first one's grant? Then a retry needs no release.
    [[nodiscard]] virtual bool is_idempotent() const noexcept { return false; }

    /// Does the server keep an entry for a refused waiter? It blocks others until it expires, or release() removes it.
    [[nodiscard]] virtual bool queues_on_server() const noexcept { return false; }

    /// True: a waiter sends its next attempt once BLPOP has returned, so a frozen waiter is never granted the lock.
    /// False: it sends both in one write, which saves a round trip.
    [[nodiscard]] virtual bool waits_for_blpop_reply() const noexcept { return false; }
};

}  // namespace tranca::detail
