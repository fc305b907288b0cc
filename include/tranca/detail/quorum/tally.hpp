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

enum class request_kind {
    claim,
    upkeep,   ///< A request of a holder, such as an extension.
    restore,  ///< Sets a holder's key on a master that lacks it. The reply is nil if the master has another key.
    release,
    query,  ///< Changes nothing, and needs only the answers of the first majority.
};

struct quorum_request {
    request_kind kind;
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

    /// Returns whether the vote is lost even if all masters without an answer would have said yes.
    [[nodiscard]] bool is_denied() const noexcept { return votes.size() - count(vote::no) < majority(); }

    /// Returns whether the pending votes could still win the request, or show a holder that it has lost the lock.
    [[nodiscard]] bool needs_more_votes(request_kind kind) const noexcept {
        if (is_won() || is_denied()) return false;
        const bool may_be_won = count(vote::yes) + count(vote::pending) >= majority();
        const bool may_be_denied = count(vote::yes) + count(vote::failed) < majority();
        return may_be_won || (kind != request_kind::claim && may_be_denied);
    }

    /// Describes the failed masters. The error is temporary if one of their failures is, and likewise in doubt.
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
    std::vector<std::optional<error>> failures;  ///< A request that was dropped has failed without an error.
    std::uint64_t highest_fence = 0;             ///< The largest fencing token that a master has proposed.
    bool has_other_owner = false;                ///< Whether a script has found the key of someone else.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
