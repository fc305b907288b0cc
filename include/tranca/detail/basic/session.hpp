#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <vector>

#include <tranca/detail/basic/fifo_mutex.hpp>
#include <tranca/detail/basic/round_trip.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A failure that holder_store::with_one_retry() must not retry, whatever its reason.
struct final_error : error {
    using error::error;
};

/// Keeps other threads off a connection until the end of the scope.
using connection_turn = std::unique_lock<fifo_mutex>;

/// The ways in which the primitives record their holders, each of which needs its own ACL permissions.
enum class store_kind { lock, permits, atomic_permits };

/// What the primitives have found out about the ACL user, so that they need to find out only once.
class known_permissions {
public:
    std::atomic<bool>& may_release(store_kind kind) { return may_release_.at(static_cast<std::size_t>(kind)); }

    std::atomic<bool> is_zcount_denied{false};

private:
    std::array<std::atomic<bool>, 3> may_release_{};
};

/// The way from a basic::connection to Redis, which is either a context_session or a forwarding_session. All members
/// are thread-safe, and those without a comment are documented in basic::connection.
class session {
public:
    session() {
        require_matching_hiredis();
        // A child would hang on these static variables if it were forked while another thread initializes them.
        static_cast<void>(process_label());
        static_cast<void>(error_category());
    }
    virtual ~session() = default;

    basic::reply command(const hiredis::command& words) { return run_command(words, sender::library); }
    basic::reply transaction(std::vector<hiredis::command> commands) {
        return run_transaction(std::move(commands), sender::library);
    }

    virtual basic::reply run_command(const hiredis::command& words, sender from) = 0;
    virtual basic::reply run_transaction(std::vector<hiredis::command> commands, sender from) = 0;
    virtual std::vector<basic::reply> pipeline(const std::vector<hiredis::command>& commands) = 0;
    virtual redisContext& connect() = 0;
    virtual void reset(redisContext& context) = 0;
    [[nodiscard]] virtual bool is_borrowed() const noexcept = 0;

    /// Connects ahead of an acquire, so that this neither shortens the lease nor leaves a failure in doubt. The turn
    /// keeps the round trips of one attempt together, because a half-finished attempt makes a semaphore busy for the
    /// others.
    [[nodiscard]] virtual connection_turn begin_attempt() = 0;

    /// Returns whether the next request may use an existing connection, which a gateway may have dropped silently.
    [[nodiscard]] virtual bool may_be_connected() const noexcept = 0;

    /// Returns whether a reply may be that of a command's second execution.
    [[nodiscard]] virtual bool may_resend() const noexcept = 0;

    known_permissions permissions;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
