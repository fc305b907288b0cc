#pragma once

#include <tranca/detail/leases/claim_requests.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE claim_requests::claim_requests(const server_store& store, const std::string& owner)
    : store_(store), owner_(owner), undo_([this] { return store_.release_command(owner_); }) {}

TRANCA_INLINE reply claim_requests::command(const command_words& words) {
    return answered(store_.redis.command(words, undo_));
}

TRANCA_INLINE reply claim_requests::transaction(std::vector<command_words> commands) {
    auto results = answered(store_.redis.transaction(std::move(commands), undo_));
    for (const auto& each : results)
        reject_integer_in_string(each);
    return results;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
