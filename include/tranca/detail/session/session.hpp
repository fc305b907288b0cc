#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/detail/protocol/commands.hpp>
#include <tranca/detail/protocol/hiredis.hpp>
#include <tranca/reply.hpp>
#include <tranca/time.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// An idle server ends a blocking command up to this long after its timeout.
inline constexpr milliseconds block_overrun{100};

/// Throws errc::protocol if the reply is a string that contains an integer, which reply::integer() would accept. None
/// of the library's own commands returns such a string, so the reply belongs to another command, and must not be
/// mistaken for a granted lock.
void reject_integer_in_string(const reply& result);

using key_filter = std::function<bool(std::string_view key)>;

/// What a session may do with a request besides sending it.
struct send_options {
    undo_command undo{};
    /// Whether the request may share a pipeline with the requests of other threads. See batching_pool.hpp.
    bool may_be_batched = false;
};

/// Returns the options of a release, which needs no undo_command because running a release late does no harm.
inline send_options as_release() { return {/*undo=*/{}, /*may_be_batched=*/true}; }

/// Carries the requests of a connection to Redis, through one owned_pool, several pools (for Sentinel and Cluster), or
/// the application's client behind an adapter. A session never repeats a request that may have run, and keeps no state
/// on the server between requests.
class session {
public:
    /// Throws if `hiredis_version` does not match the linked hiredis. The version is a default argument because an
    /// adapter is compiled with the application's hiredis.h, which may differ from the header of the compiled library.
    explicit session(int hiredis_version = HIREDIS_MAJOR);
    virtual ~session() = default;

    /// Returns one reply per command, including error replies.
    virtual std::vector<reply> pipeline(const std::vector<command_words>& commands,
                                        const send_options& options = {}) = 0;

    /// Runs commands atomically, and returns an array of their replies. Throws if any of them fails.
    virtual reply transaction(std::vector<command_words> commands, const send_options& options = {});

    /// Runs a command that may block for `time`. Returns nothing if that fails, or if no context can be spared.
    virtual std::optional<reply> try_blocking(const command_words& /*words*/, milliseconds /*time*/) { return {}; }

    /// Discards the idle connections after a request has failed, because they are probably broken too. A session that
    /// does so on its own, such as owned_pool, need not override this function.
    virtual void discard_stale_connections() {}

    /// Returns whether the server may have closed an idle connection without this session being able to tell.
    [[nodiscard]] virtual bool may_be_stale() const noexcept { return false; }

    /// Returns whether the request after a failed one gets another connection.
    [[nodiscard]] virtual bool can_reconnect() const noexcept { return true; }

    /// Returns whether the underlying client may resend a command, so that a reply may come from a second execution.
    [[nodiscard]] virtual bool may_resend() const noexcept { return false; }

    /// Returns how many requests can be in flight at once. An application's pool is assumed to be as large as ours.
    [[nodiscard]] virtual int max_requests() const noexcept { return 16; }

    /// Returns whether this session is known to move on to a promoted replica.
    [[nodiscard]] virtual bool follows_failovers() const noexcept { return false; }

    /// Returns why the last search for the master has failed, if it has. Requests may then be going to a former master.
    [[nodiscard]] virtual std::optional<error> discovery_failure() { return std::nullopt; }

    /// Returns a filter that accepts all keys except those that are known to be on another server than `key`.
    [[nodiscard]] virtual key_filter same_shard_as(std::string_view /*key*/) {
        return [](std::string_view /*other*/) { return true; };
    }

    /// Returns the host and port or the Unix socket, or an empty string if they are not known.
    [[nodiscard]] virtual std::string_view address() const noexcept { return {}; }

    /// Returns whether requests may run while the application is doing something else with its context or client.
    [[nodiscard]] virtual bool is_thread_safe() const noexcept = 0;

    /// Runs one of the library's commands, and throws for an error reply.
    reply command(const command_words& words, const send_options& options = {});

    /// Runs one of the application's commands, whose error replies are less predictable.
    reply application_command(const command_words& words);

    /// One bit for each check of the ACL user's permissions that has passed. The callers assign the bits.
    std::atomic<unsigned> checked_permissions{0};

private:
    [[nodiscard]] static error application_error(const std::string& error_reply, bool may_have_run);
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/session/session.ipp>
#endif
