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
        const int type = answer.native_handle().type;
        if (type == REDIS_REPLY_STRING) {
            result.highest_fence = (std::max)(result.highest_fence, fence_of(answer.text()));
            return vote::yes;
        }
        const bool is_overwritten = answer.is_error() && request.kind != request_kind::claim &&
                                    classify_error_reply(answer.text()) == errc::wrong_type;
        const bool is_foreign = type == REDIS_REPLY_INTEGER && to_ownership(answer.integer()) == ownership::foreign;
        if (is_overwritten || is_foreign) {
            result.has_other_owner = true;
            return vote::no;
        }
        if (answer.is_error()) throw hiredis::to_error(answer.text());
        return answer.succeeded() ? vote::yes : vote::no;
    }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
