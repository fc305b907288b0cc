#pragma once

// Detects a `tranca run` inside a `tranca run` for the same lock. TRANCA_HELD lists the enclosing runs.
//
// URLs cannot show whether two runs use the same server, because one server has many addresses. So the inner run asks
// its server for the holders, and compares their labels with those of the enclosing runs.

#include <cstdint>
#include <string_view>

#include <tranca/client.hpp>

namespace tranca::tool {

/// Adds this process, its lock and its label to TRANCA_HELD.
void export_held_lock(std::string_view key, std::string_view label);

/// How many ancestors of this process hold the lock. A daemon that outlived its `tranca run` has none.
[[nodiscard]] std::int64_t count_enclosing_holders(const client& redis, std::string_view key);

}  // namespace tranca::tool
