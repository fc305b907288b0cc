#pragma once

// Detects a `tranca run` inside a `tranca run` for the same lock. TRANCA_HELD lists the enclosing runs.

#include <cstdint>
#include <string_view>

#include <tranca/client.hpp>

namespace tranca::tool {

/// Adds this process and its lock to TRANCA_HELD.
void export_held_lock(const endpoint& server, std::string_view key);

/// How many ancestors of this process hold the lock. A daemon that outlived its `tranca run` has none.
[[nodiscard]] std::int64_t count_enclosing_holders(const endpoint& server, std::string_view key);

}  // namespace tranca::tool
