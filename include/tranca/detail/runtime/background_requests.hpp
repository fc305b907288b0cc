#pragma once

// Requests that the transport delivers while the sender moves on, such as the release after a failed acquisition.

#include <tranca/detail/runtime/round_trip.hpp>

namespace tranca::inline v2::detail {

/// Sends an idempotent request for one key. The transport repeats it until it is answered, or the ttl is over.
/// Null: there is no memory for it.
std::shared_ptr<call> send_in_background(const lock_context& lock, std::size_t index,
                                         const std::function<request()>& make_request,
                                         bool is_release = false) noexcept;

/// The same for the release of a token that has ended without a lease.
std::shared_ptr<call> release_in_background(const lock_context& lock, std::size_t index, const token& owner) noexcept;

/// An acquire without a reply may still be in an old connection, and arrive after the release. So this sends the
/// release up to four more times after `first` is done, with growing pauses until one reaches the ttl.
/// Only for a token that is never used again.
void repeat_release(const lock_context& lock, std::size_t index, const token& owner,
                    std::shared_ptr<call> first) noexcept;

/// Waits for such releases, even if the requester is stopped: for a quarter of a second, and until `until` at most.
/// True: all have succeeded, and none can be executed again.
[[nodiscard]] task<bool> await_releases(wait_context& requester, client_list clients,
                                        std::span<const std::shared_ptr<call>> releases, clock::time_point until);

}  // namespace tranca::inline v2::detail
