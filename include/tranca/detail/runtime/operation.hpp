#pragma once

// Commands that are safe to send again after a lost reply: releases, extensions and queries.

#include <tranca/detail/protocol/acquisition.hpp>
#include <tranca/detail/runtime/caller.hpp>
#include <tranca/detail/runtime/connection_pool.hpp>

namespace tranca::detail {

struct lock_context;

/// Sends one command to the server of its key, and retries after temporary failures. Ends after command_timeout, and by `until`.
/// Throws error replies. An error is in doubt if any attempt is.
reply run_command(connection_pool& pool, const request& command, clock::time_point until = clock::time_point::max());

/// Makes the command for one server of a lock. It is called before anything is sent.
using lock_command = std::function<request(const lease_commands& part)>;

/// Turns the replies of a server into a result; see result_of(). Called on the I/O thread.
using reply_reader = std::function<std::int64_t(connection_pool& server, const std::vector<reply>& replies)>;

/// A reply_reader for which every reply but an error is a success.
inline std::int64_t any_reply(connection_pool&, const std::vector<reply>&) { return 1; }

/// The result of a command on the servers of a lock; see result_of().
struct lock_result {
    std::int64_t value = 0;
    std::optional<error> failure{};  ///< If set, `value` has no meaning.
    bool was_in_doubt = false;       ///< The command may have been executed more than once.
    clock::time_point sent{};        ///< When the command that got the reply was sent.
};

/// What the servers of a lock replied; see result_of().
struct tally {
    std::size_t servers = 0;
    std::size_t needed = 0;
    std::size_t done = 0, refused = 0, failed = 0;
    std::int64_t refusal = 0;
    std::size_t failed_permanently = 0;  ///< How many of `failed` a retry cannot fix.
    /// A temporary failure if there was one, unless the permanent ones alone rule out a majority.
    std::optional<error> failure{};

    void add(std::int64_t result) noexcept {
        refusal = std::min(refusal, result);
        ++(result == 1 ? done : refused);
    }
    void add(const error& why) {
        if (is_foreign_key(why.reason())) return add(-1);
        ++failed;
        const bool is_permanent = is_final(why.reason());
        if (is_permanent) ++failed_permanently;
        else if (failure && may_be_stale(failure->reason())) return;  // keep it: it allows a retry at once
        const bool rules_out_majority = failed_permanently > servers - needed;
        if (!failure || is_permanent == rules_out_majority) failure = why;
    }
    [[nodiscard]] bool is_complete() const noexcept { return done + refused + failed == servers; }

    /// Too many servers have failed: the pending replies cannot produce a result().
    [[nodiscard]] bool is_hopeless() const noexcept {
        const auto pending = servers - done - refused - failed;
        return done + pending < needed && refused + pending <= servers - needed;
    }

    /// 1 if `needed` servers succeeded; 0 or -1 if refusals rule that out; otherwise empty.
    [[nodiscard]] std::optional<std::int64_t> result() const noexcept {
        if (done >= needed) return 1;
        return refused > servers - needed ? std::optional{refusal} : std::nullopt;
    }
};

/// As run_command(), for a lock on one server. Sets `sent` and `was_in_doubt` in `record`, also if it throws.
reply run_for_holder(const lock_context& lock, const request& command, clock::time_point until, lock_result& record);

/// Releases or extends a lock on all its servers. A majority decides; for a multi_mutex in several hash slots, all of them.
/// `retry_until`: until when to repeat it in the background for a silent server.
[[nodiscard]] lock_result run_on_lock(const lock_context& lock, const lock_command& make, clock::time_point until,
                                      clock::time_point retry_until = clock::time_point::min()) noexcept;

/// The same over the connections of the I/O thread, behind the renewals that it has sent. It also ends if the caller is stopped.
[[nodiscard]] task<lock_result> run_by_io_thread(caller& requester, const lock_context& lock, const lock_command& make,
                                                 clock::time_point until,
                                                 clock::time_point retry_until = clock::time_point::min(),
                                                 reply_reader read = {});

/// The same without waiting: `done` is called on the I/O thread, once it is decided or has failed for the first time. Throws as
/// io_loop::submit().
void run_in_background(const lock_context& lock, const lock_command& make, clock::time_point retry_until,
                       std::function<void(const lock_result&)> done);

/// Releases what may have been granted without a reply. Does not wait: the I/O thread repeats it until each server has
/// replied, or the lease has expired.
void release_later(const lock_context& lock, const token& owner) noexcept;

}  // namespace tranca::detail
