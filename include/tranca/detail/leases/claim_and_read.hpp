#pragma once

// Implements px_lock::reading(), which acquires a lock and runs read-only commands in the same round trip.

#include <string>
#include <vector>

#include <tranca/detail/leases/claim_requests.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Throws errc::invalid_argument unless claim_and_read() can run these commands.
void require_reads(const server_store& lock, const std::vector<command_words>& reads);

/// Runs SET NX PX and, if that takes the lock, runs `reads` in the same script and stores their replies in `redis`.
/// Returns false if the lock is busy. If a read fails, the script releases the lock and this function throws.
[[nodiscard]] bool claim_and_read(claim_requests& redis, const std::string& key, const std::string& owner,
                                  const std::string& ttl_ms, const std::vector<command_words>& reads);

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/leases/claim_and_read.ipp>
#endif
