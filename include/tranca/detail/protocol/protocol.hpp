#pragma once

// The commands of a lock or a semaphore, and what the replies mean.
//
//     request ask = commands.acquire(owner, ticket{stamp, channel});
//     acquire_result result = commands.read(replies);                  // a grant or a refusal
//
// One immutable object serves all acquisitions of a primitive. No I/O, no clock, thread-safe.

#include <span>
#include <variant>
#include <vector>

#include <tranca/detail/protocol/fence.hpp>
#include <tranca/detail/protocol/lease_times.hpp>
#include <tranca/detail/protocol/scripts.hpp>
#include <tranca/detail/protocol/token.hpp>

namespace tranca::inline v2::detail {

/// What a waiter asks the server to keep in the queue.
struct ticket {
    std::int64_t stamp = 0;      ///< Identifies the request. A notice returns it.
    std::string_view channel{};  ///< Where to publish the notice. Empty: the waiter polls.
};

/// A ticket lasts for one ttl, but not longer than this. The scripts have the same number.
inline constexpr milliseconds longest_ticket{10'000};

/// What an acquisition was given.
struct grant {
    std::uint64_t fence = 0;              ///< 0: none.
    std::vector<std::int64_t> permits{};  ///< Their numbers, for a numbered semaphore.
};

/// Another owner has the lock, all permits are taken, or another waiter comes first.
struct refusal {
    milliseconds retry_after = milliseconds::max();  ///< Until a lease or ticket that blocks us ends; max: unknown.
    bool is_subscription_seen = false;               ///< The server has a subscriber on the ticket's channel.
    bool will_be_notified = false;                   ///< False: a waiter must poll.
    std::int64_t position = 0;                       ///< Of a waiter that polls; 0 is the first.
    bool is_unfinished = false;                      ///< The script has stopped in the middle of a hand-over.
};

/// The plain commands have set the lock, but got no fence. The script will return the grant with one.
struct missing_fence {};

using acquire_result = std::variant<grant, refusal, missing_fence>;

/// Reads the array with which a script refuses. Throws errc::protocol for anything else.
[[nodiscard]] refusal read_refusal(const reply_view& received);

/// Reads the reply to SET NX. False: the key exists. Throws errc::protocol for anything but OK and nil.
[[nodiscard]] bool was_set(const reply_view& received);

/// The result of a release or an extension: 1 done, 0 nothing was held, -1 another owner has it.
/// An array that begins with a result counts as that result. Throws errc::protocol for anything else.
[[nodiscard]] std::int64_t result_of(const reply_view& received);

/// Returns whether this is the reply to a release or extension of one key that did not find its owner token.
[[nodiscard]] bool means_not_held(const reply_view& received);

/// Has this release stopped in the middle of a hand-over? Then another request must continue that.
[[nodiscard]] bool is_unfinished(const reply_view& received);

/// Everything that the server's record of one holder depends on.
struct holder_id {
    holder_id(const token& owner_token, std::span<const std::int64_t> numbers = {}) noexcept  // NOLINT: implicit
        : owner(owner_token), permits(numbers) {}

    /// Identifies a lock that was handed off and awaits its adoption.
    [[nodiscard]] static holder_id of_offer(const token& offered, std::span<const std::int64_t> numbers = {}) noexcept {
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
    /// Each kind needs its own ACL rights.
    enum class kind { mutex, semaphore, numbered_semaphore, shared_mutex };

    protocol(kind type, key name) : type_(type), name_(std::move(name)), keys_(script_keys(type, name_.bytes())) {}
    virtual ~protocol() = default;

    /// Returns the keys of an acquire or release script: the lock, its queue, its tickets, and its fences or state.
    [[nodiscard]] static std::array<std::string, 4> script_keys(kind type, std::string_view name);

    /// Asks for the lock by a script. With a ticket, a refusal keeps a place in the queue.
    /// Idempotent: for the same owner it keeps the place, renews the ticket, or returns the grant.
    [[nodiscard]] virtual request acquire(const token& owner, const std::optional<ticket>& waiting) const = 0;

    /// A first attempt by plain commands, which cost the server less. It is not idempotent, and overtakes the queue
    /// if a lease has just expired.
    [[nodiscard]] virtual request acquire_plainly(const token& owner) const { return acquire(owner, std::nullopt); }

    /// Reads the replies to either, none of them an error. Throws errc::protocol for unexpected ones.
    [[nodiscard]] virtual acquire_result read(std::span<const reply> replies) const = 0;

    /// Reads the fence of a notice. Empty: the notice lacks a part of the grant, so the waiter must ask.
    [[nodiscard]] virtual std::optional<grant> read_notice(std::string_view fence) const = 0;

    /// Releases what `holder` has, and withdraws its ticket. See result_of().
    [[nodiscard]] virtual request release(const holder_id& holder) const = 0;

    /// Makes the lease last for at least `ttl` from now. It never shortens it, and needs only the lock's own key.
    /// See result_of().
    [[nodiscard]] virtual request extend(const holder_id& holder, milliseconds ttl) const = 0;

    /// Gives the lock to `successor` for exactly `ttl`, so that no delayed request of `holder` can affect it.
    /// See result_of().
    [[nodiscard]] virtual request transfer(const holder_id& holder, const holder_id& successor,
                                           milliseconds ttl) const = 0;

    /// Takes over an offer. The reply is that of an acquire, or an integer if the offer is gone.
    [[nodiscard]] virtual request adopt(const token& offered, const token& adopter) const = 0;

    /// How often a holder must send renew_helper_keys(). Empty: it depends on no other key than that of the lock.
    [[nodiscard]] virtual std::optional<milliseconds> helper_renewal_interval() const noexcept { return std::nullopt; }
    [[nodiscard]] virtual request renew_helper_keys() const { return {}; }

    /// A release for an owner that holds nothing. It fails if the account may not release.
    [[nodiscard]] virtual request probe(const token& nobody) const = 0;

    /// Returns how many permits one acquisition takes.
    [[nodiscard]] virtual std::int64_t weight() const noexcept { return 1; }

    /// May the key exist for other holders when this one's lease has ended?
    [[nodiscard]] bool has_shared_key() const noexcept { return type_ != kind::mutex; }

    /// The key. Errors and events show it, and it determines the Cluster node.
    [[nodiscard]] const key& name() const noexcept { return name_; }
    [[nodiscard]] kind type() const noexcept { return type_; }

protected:
    [[nodiscard]] std::string_view main_key() const noexcept { return name_.bytes(); }
    [[nodiscard]] const std::array<std::string, 4>& all_keys() const noexcept { return keys_; }
    [[nodiscard]] std::string_view state_key() const noexcept { return keys_.back(); }

private:
    kind type_;
    key name_;
    std::array<std::string, 4> keys_;
};

}  // namespace tranca::inline v2::detail
