#pragma once

// Sends a request for every key of a lock, and combines the replies into one result.

#include <tranca/managed/detail/protocol/tally.hpp>
#include <tranca/managed/detail/runtime/round_trip.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Converts the replies of a completed call to a vote, or throws its error. A request that does not concern an owner
/// token, such as a permission check, reports success as ownership::ours.
using call_reader = ownership (*)(const lock_context& lock, call& answered);

/// The call_reader for releases and extensions.
[[nodiscard]] ownership read_result(const lock_context& lock, call& answered);

/// One call for each key of a lock.
using broadcast = std::vector<std::shared_ptr<call>>;

/// Sends `make_request(index)` for each key. The requester must wait for the calls next.
[[nodiscard]] broadcast start_broadcast(wait_context& requester, const lock_context& lock, const call_options& options,
                                        const auto& make_request) {
    broadcast calls;
    calls.reserve(lock.key_count());
    for (std::size_t index = 0; index < lock.key_count(); ++index)
        calls.push_back(start_call(requester, lock, index, make_request(index), options));
    return calls;
}

/// Waits for all replies, or in a quorum until a majority has decided. The wait also ends on a timeout or a stop
/// request. Calls that are still pending are not canceled.
[[nodiscard]] task<lock_result> await_broadcast(wait_context& requester, const lock_context& lock,
                                                const broadcast& calls, wait_limit limit,
                                                call_reader read = read_result);

/// Sends an idempotent request for a lock with one key, and blocks for up to command_timeout. After a failure, the
/// transport keeps repeating the request for one TTL.
[[nodiscard]] lock_result send_and_wait(const lock_context& lock, request commands);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
