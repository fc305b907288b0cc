#pragma once

// Counts the votes of the masters on one request. Nothing here performs I/O or reads a clock.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <tranca/arguments.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The purpose of a request, which decides how long its caller waits for votes, and whether a link repeats it.
enum class request_kind {
    claim,    ///< Tries to acquire the lock.
    upkeep,   ///< Extends a lock that a majority has granted, or records its fencing token.
    restore,  ///< Sets a holder's key on a master that lacks it. The reply is nil if the master has another key.
    release,
    query,  ///< Changes nothing, and needs only the answers of the first majority.
};

/// How a master expresses its vote on a request.
enum class reply_format {
    flag,         ///< OK or 1 for yes, and nil or 0 for no.
    stream_id,    ///< The ID of a proposed fencing token for yes, and nil for no.
    owner_check,  ///< An `ownership`, of which only `ours` means yes.
};

struct quorum_request {
    request_kind kind;
    reply_format format;
    std::string owner;
    arguments command;
};

enum class vote { pending, yes, no, failed };

struct tally {
    explicit tally(std::size_t masters) : votes(masters, vote::pending), failures(masters) {}

    [[nodiscard]] std::size_t count(vote kind) const noexcept {
        return static_cast<std::size_t>(std::count(votes.begin(), votes.end(), kind));
    }
    [[nodiscard]] std::size_t majority() const noexcept { return votes.size() / 2 + 1; }

    [[nodiscard]] bool is_won() const noexcept { return count(vote::yes) >= majority(); }
    [[nodiscard]] bool is_answered() const noexcept { return count(vote::yes) + count(vote::no) >= majority(); }
    [[nodiscard]] bool may_be_answered() const noexcept { return votes.size() - count(vote::failed) >= majority(); }

    /// Returns whether so many masters have voted no that even all the others together would not be a majority.
    [[nodiscard]] bool is_denied() const noexcept { return votes.size() - count(vote::no) < majority(); }

    /// Returns whether the pending votes are worth waiting for, because they could still make the request won or
    /// denied. A claim waits only for a win, because it has failed in every other case.
    [[nodiscard]] bool needs_more_votes(request_kind kind) const noexcept {
        if (is_won() || is_denied()) return false;
        const bool may_be_won = count(vote::yes) + count(vote::pending) >= majority();
        const bool may_be_denied = count(vote::yes) + count(vote::failed) < majority();
        return may_be_won || (kind != request_kind::claim && may_be_denied);
    }

    /// Returns an error that lists the failed masters. It is temporary if any of their failures is temporary, and in
    /// doubt if any of them is in doubt.
    [[nodiscard]] error no_majority() const {
        auto text = "no majority, because " + std::to_string(count(vote::failed)) + " of " +
                    std::to_string(votes.size()) + " masters have failed";
        std::optional<errc> reason;
        auto outcome = effect::none;
        for (std::size_t i = 0; i < failures.size(); ++i) {
            if (!failures[i]) continue;
            text += "; master " + std::to_string(i + 1) + ": " + failures[i]->what();
            if (!reason || failures[i]->temporary()) reason = failures[i]->reason();
            if (failures[i]->in_doubt()) outcome = effect::in_doubt;
        }
        return {reason.value_or(errc::unavailable), text, outcome};
    }

    std::vector<vote> votes;
    std::vector<std::optional<error>> failures;  ///< The error of each failed master, if there is one.
    std::uint64_t highest_fence = 0;             ///< The largest fencing token that a master has proposed.
    bool has_other_owner = false;                ///< Whether any master has reported that the key has another owner.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
