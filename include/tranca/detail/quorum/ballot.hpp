#pragma once

#include <algorithm>
#include <condition_variable>
#include <optional>
#include <utility>

#include <tranca/detail/protocol/fence.hpp>
#include <tranca/detail/protocol/lock_scripts.hpp>
#include <tranca/detail/quorum/tally.hpp>
#include <tranca/detail/session/round_trip.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A request and its votes so far, which the caller shares with the links.
struct ballot {
    ballot(quorum_request question, std::size_t masters) : request(std::move(question)), result(masters) {}

    void record(std::size_t master, vote cast, std::optional<error> failure = {}) noexcept {
        if (result.votes[master] != vote::pending) return;  // A release is being repeated.
        result.votes[master] = cast;
        result.failures[master] = std::move(failure);
        changed.notify_one();
    }

    /// Throws for an error or an unexpected reply.
    void record(std::size_t master, const reply& answer) {
        if (answer.is_error()) throw hiredis::to_error(answer.text());
        const int type = answer.native_handle().type;
        if (type == REDIS_REPLY_STRING) {
            result.highest_fence = (std::max)(result.highest_fence, fence_of(answer.text()));
            record(master, vote::yes);
        } else if (type == REDIS_REPLY_INTEGER && to_ownership(answer.integer()) == ownership::foreign) {
            result.has_other_owner = true;
            record(master, vote::no);
        } else {
            record(master, answer.succeeded() ? vote::yes : vote::no);
        }
    }

    [[nodiscard]] bool is_decided() const noexcept { return !result.needs_more_votes(request.kind); }

    const quorum_request request;
    const clock::time_point start = clock::now();
    tally result;
    std::condition_variable changed;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
