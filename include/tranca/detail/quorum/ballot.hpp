#pragma once

#include <algorithm>
#include <cassert>
#include <condition_variable>
#include <optional>
#include <string>
#include <utility>

#include <tranca/detail/protocol/fence.hpp>
#include <tranca/detail/protocol/lock_scripts.hpp>
#include <tranca/detail/quorum/tally.hpp>
#include <tranca/detail/session/round_trip.hpp>
#include <tranca/detail/session/session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A request and its votes so far, which the calling thread shares with the masters' threads under the quorum's mutex.
struct ballot {
    ballot(quorum_request question, std::size_t masters) : request(std::move(question)), result(masters) {}

    /// Records the first vote of a master, and ignores the later ones that arrive if its link repeats the request.
    void record(std::size_t master, vote cast, std::optional<error> failure = {}) noexcept {
        if (result.votes[master] != vote::pending) return;
        result.votes[master] = cast;
        result.failures[master] = std::move(failure);
        changed.notify_one();
    }

    /// Records the vote that a reply stands for. Returns the failure if the reply is an error or makes no sense.
    std::optional<error> record(std::size_t master, const reply& answer) noexcept try {
        record(master, vote_in(answer));
        return std::nullopt;
    } catch (const error& failure) {
        record(master, vote::failed, failure);
        return failure;
    } catch (...) {
        record(master, vote::failed);  // Without memory, the vote fails without an error.
        return std::nullopt;
    }

    [[nodiscard]] bool is_decided() const noexcept { return !result.needs_more_votes(request.kind); }

    const quorum_request request;
    const clock::time_point start = clock::now();
    tally result;
    std::condition_variable changed;

private:
    [[nodiscard]] vote vote_in(const reply& answer) {
        if (answer.is_error()) return vote_in_error(answer.text());
        reject_integer_in_string(answer);
        if (answer.is_nil()) return vote::no;
        if (request.format == reply_format::flag) return answer.succeeded() ? vote::yes : vote::no;
        if (request.format == reply_format::owner_check) return vote_for(to_ownership(answer.integer()));

        assert(request.format == reply_format::stream_id);
        if (answer.native_handle().type != REDIS_REPLY_STRING) throw error(errc::protocol, "expected a stream ID");
        result.highest_fence = (std::max)(result.highest_fence, fence_of(answer.text()));
        return vote::yes;
    }

    // If the lock's key has been overwritten with another type of value, a holder has lost it to someone else. For a
    // claim, the same reply is a failure, as every other error is.
    [[nodiscard]] vote vote_in_error(const std::string& message) {
        const bool is_overwritten = classify_error_reply(message) == errc::wrong_type;
        if (is_overwritten && request.kind != request_kind::claim) return vote_for(ownership::foreign);
        throw hiredis::to_error(message);
    }

    [[nodiscard]] vote vote_for(ownership found) noexcept {
        if (found == ownership::foreign) result.has_other_owner = true;
        return found == ownership::ours ? vote::yes : vote::no;
    }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
