#pragma once

// The interface that builds the requests of a lock or semaphore and interprets their replies.
//
//     request attempt = commands.acquire(owner, ticket{stamp, channel});
//     acquire_result result = commands.read(replies);
//
// A protocol object is immutable and performs no I/O, so all acquisitions of a primitive share one across threads.

#include <span>
#include <variant>
#include <vector>

#include <tranca/detail/protocol/fence.hpp>
#include <tranca/detail/protocol/ownership.hpp>
#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/lease_times.hpp>
#include <tranca/managed/detail/protocol/reply.hpp>
#include <tranca/managed/detail/protocol/scripts.hpp>
#include <tranca/managed/detail/protocol/token.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// A waiter's entry in the queue on the server.
struct ticket {
    std::int64_t stamp = 0;      ///< Identifies the request, and is echoed in the notification.
    std::string_view channel{};  ///< The Pub/Sub channel for the notification, or empty if the waiter polls.
};

/// A ticket expires after the lock's TTL or this time, whichever is shorter. The value must match the Lua scripts.
inline constexpr milliseconds max_ticket_ttl{10'000};

/// The result of a successful acquire.
struct grant {
    std::uint64_t fence = 0;              ///< The fencing token, or 0 if there is none.
    std::vector<std::int64_t> permits{};  ///< The permit numbers, for a numbered semaphore.
};

/// The result of an acquire when the lock is held, too few permits are free, or another waiter comes first.
struct busy_reply {
    milliseconds retry_after = milliseconds::max();  ///< The TTL of the blocking lease or ticket, if known.
    bool is_subscription_seen = false;               ///< The server has a subscriber on the ticket's channel.
    bool will_be_notified = false;                   ///< If false, the waiter must poll.
    std::int64_t position = 0;                       ///< The zero-based queue position of a polling waiter.
    bool is_unfinished = false;                      ///< The script stopped in the middle of a handover.
};

/// The fast path took the lock but got no fencing token. A retry with the script returns the grant with one.
struct missing_fence {};

using acquire_result = std::variant<grant, busy_reply, missing_fence>;

/// Parses the array that an acquire script returns for a busy lock. Throws errc::protocol for anything else.
[[nodiscard]] busy_reply read_busy_reply(const reply_view& received);

/// Returns whether SET NX succeeded. Throws errc::protocol unless the reply is OK or nil.
[[nodiscard]] bool was_set(const reply_view& received);

/// Returns what a release or extension found.
/// The result may be wrapped in an array. Throws errc::protocol for anything else.
[[nodiscard]] ownership result_of(const reply_view& received);

/// Returns whether this is the reply to a release or extension of one key that did not find its owner token.
[[nodiscard]] bool means_not_held(const reply_view& received);

/// Returns whether a release reached its work limit while handing the lock over to the waiters, in which case another
/// request must continue the handover.
[[nodiscard]] bool is_unfinished(const reply_view& received);

/// Everything that the server's record of one holder depends on.
struct holder_id {
    holder_id(const token& owner_token, std::span<const std::int64_t> numbers = {}) noexcept  // NOLINT: implicit
        : owner(owner_token), permits(numbers) {}

    /// Identifies a lock that was handed off and awaits its adoption.
    [[nodiscard]] static holder_id for_offer(const token& offered,
                                             std::span<const std::int64_t> numbers = {}) noexcept {
        holder_id offer{offered, numbers};
        offer.is_offer = true;
        return offer;
    }

    [[nodiscard]] std::string_view label(const std::string& configured) const {
        return is_offer ? std::string_view{"awaits adoption"} : label_or_default(configured);
    }

    token owner;
    std::span<const std::int64_t> permits;  ///< The permit numbers, if they are known.
    bool is_offer = false;
    bool is_writer = false;  ///< The server must know this holder as the writer of a shared_mutex.
};

/// Builds the requests that acquire, renew and release a lock. A renewal or release is one command, and is idempotent.
class protocol {
public:
    /// Each kind needs different ACL permissions.
    enum class kind { mutex, semaphore, numbered_semaphore, shared_mutex };

    protocol(kind type, key name) : type_(type), name_(std::move(name)), keys_(script_keys(type, name_.bytes())) {}
    virtual ~protocol() = default;

    /// Returns the keys of an acquire or release script: the lock, its queue, its tickets, and its fencing token stream
    /// or other state.
    [[nodiscard]] static std::array<std::string, 4> script_keys(kind type, std::string_view name);

    /// Builds a call of the acquire script. With a ticket, the owner joins the queue if the lock is busy. The request
    /// is idempotent: sending it again renews the ticket in place, or returns the existing grant.
    [[nodiscard]] virtual request acquire(const token& owner, const std::optional<ticket>& waiting) const = 0;

    /// Builds the fast path, which uses plain commands because they are cheaper than a script. It is only suitable as a
    /// first attempt, because it is not idempotent and bypasses the queue if a lease has just expired.
    [[nodiscard]] virtual request acquire_fast(const token& owner) const { return acquire(owner, std::nullopt); }

    /// Parses the non-error replies to either form of acquire. Throws errc::protocol for unexpected replies.
    [[nodiscard]] virtual acquire_result read(std::span<const owned_reply> replies) const = 0;

    /// Builds a grant from the fencing token in a notification. Returns nothing if that is not enough, in which case
    /// the waiter must send another acquire.
    [[nodiscard]] virtual std::optional<grant> read_notification(std::string_view fence) const = 0;

    /// Releases what `holder` has, and withdraws its ticket. See result_of().
    [[nodiscard]] virtual request release(const holder_id& holder) const = 0;

    /// Extends the lease to at least `ttl` from now, and never shortens it. The request uses only the main key, so that
    /// it works during a slot migration. See result_of().
    [[nodiscard]] virtual request extend(const holder_id& holder, milliseconds ttl) const = 0;

    /// Gives the lock to `successor` for exactly `ttl`, so that no delayed request of `holder` can affect it.
    /// See result_of().
    [[nodiscard]] virtual request transfer(const holder_id& holder, const holder_id& successor,
                                           milliseconds ttl) const = 0;

    /// Adopts a lock that was handed off. The reply is that of an acquire, or an integer if the offer is gone.
    [[nodiscard]] virtual request adopt(const token& offered, const token& adopter) const = 0;

    /// Returns how often a holder must send renew_helper_keys(), or nothing if it depends only on the main key.
    [[nodiscard]] virtual std::optional<milliseconds> helper_renewal_interval() const noexcept { return std::nullopt; }
    [[nodiscard]] virtual request renew_helper_keys() const { return {}; }

    /// Builds a harmless release for an unused owner token, which fails if the ACL user lacks a required permission.
    [[nodiscard]] virtual request probe(const token& nobody) const = 0;

    /// Returns how many permits one acquisition takes.
    [[nodiscard]] virtual std::int64_t weight() const noexcept { return 1; }

    /// Returns whether several holders share the key, so that it can outlive an individual lease.
    [[nodiscard]] bool has_shared_key() const noexcept { return type_ != kind::mutex; }

    /// Returns the main key, which appears in errors and events and determines the Cluster node.
    [[nodiscard]] const key& name() const noexcept { return name_; }
    [[nodiscard]] kind type() const noexcept { return type_; }

    /// Returns the result of script_keys().
    [[nodiscard]] const std::array<std::string, 4>& all_keys() const noexcept { return keys_; }

protected:
    [[nodiscard]] std::string_view main_key() const noexcept { return name_.bytes(); }
    [[nodiscard]] std::string_view state_key() const noexcept { return keys_.back(); }

private:
    kind type_;
    key name_;
    std::array<std::string, 4> keys_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
