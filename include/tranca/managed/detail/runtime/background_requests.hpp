#pragma once

// Requests that the transport delivers while the sender moves on, such as the release after a failed acquisition.

#include <tranca/managed/detail/runtime/round_trip.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Sends an idempotent request for one key. The transport retries it until it is answered or one TTL has passed.
/// Returns null if the request could not be queued, for example because memory is exhausted.
std::shared_ptr<call> send_in_background(const lock_context& lock, std::size_t index,
                                         const std::function<request()>& make_request,
                                         bool is_release = false) noexcept;

/// Uses send_in_background() to release an owner token that no lease is responsible for. If an unanswered
/// acquire with that token may still reach the server, repeat_release() follows.
std::shared_ptr<call> release_in_background(const lock_context& lock, std::size_t index, const token& owner,
                                            bool acquire_may_arrive_late) noexcept;

/// Sends the release up to four more times after `first` has completed, with growing delays until one reaches the TTL.
/// This is needed because an unanswered acquire request may still be buffered in an old connection and reach the
/// server after the first release. The owner token must never be used again.
void repeat_release(const lock_context& lock, std::size_t index, const token& owner,
                    std::shared_ptr<call> first) noexcept;

/// Waits for background releases for up to 250 ms but not beyond `until`, even if the requester is stopped.
/// Returns true if all of them have succeeded and no delayed copy can still be executed.
[[nodiscard]] task<bool> await_releases(wait_context& requester, client_list clients,
                                        std::span<const std::shared_ptr<call>> releases, clock::time_point until);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
