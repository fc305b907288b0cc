#pragma once

// Finds out whether a fence may be drawn by a plain XADD, outside the script.
//
// A proxy sends a script to the server of its first key. If it ignores hash tags, it sends a plain XADD to another
// server, and the two would count their fences apart. Some proxies know no XADD at all. So a client tries it once,
// in the same write as its first request. Until that has succeeded, the script draws the fences.

#include <tranca/detail/runtime/lock_context.hpp>

namespace tranca::detail {

/// What one client has found out. Thread-safe.
class plain_fence_check {
public:
    /// Starts the check if necessary, and does not wait. The caller must send a request of its own next.
    [[nodiscard]] bool has_passed(client_state& client, std::string_view key_prefix);

private:
    std::mutex mutex_;
    std::shared_ptr<call> running_;
    std::optional<bool> result_;
};

/// May the fence for this key of the lock be drawn outside the script? See plain_fence_check::has_passed().
[[nodiscard]] bool allows_plain_fences(const lock_context& lock, std::size_t index);

}  // namespace tranca::detail
