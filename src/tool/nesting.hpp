#pragma once

// Detects nested invocations of `tranca run` for the same lock, which would deadlock. The environment variable
// TRANCA_HELD lists the enclosing runs.
//
// Comparing URLs cannot show whether two runs use the same server, because a server can have many addresses. Instead,
// the inner run reads the lock's holders from its server and compares their labels with those of the enclosing runs.

#include <cstdint>
#include <string_view>

#include <tranca/managed/client.hpp>

namespace tranca::tool {

using namespace managed;

/// Adds this process, its lock and its label to TRANCA_HELD.
void export_held_lock(std::string_view key, std::string_view label);

/// Returns how many ancestors of this process hold the lock. A daemon that has outlived its `tranca run` still has
/// TRANCA_HELD, but that run is no longer an ancestor and is not counted.
[[nodiscard]] std::int64_t count_enclosing_holders(const client& redis, std::string_view key);

}  // namespace tranca::tool
