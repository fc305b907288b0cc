#pragma once

#include <tranca/detail/leases/claim_requests.hpp>

#include <tranca/detail/fifo/fifo_scripts.hpp>
#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE claim_requests::claim_requests(const server_store& store, const std::string& owner, ticket* place)
    : store_(store),
      owner_(owner),
      ticket_(place),
      undo_([this] { return command_list{store_.release_command(owner_)}; }) {}

// Only a claim that is a single SET or EVAL may be batched. After SETNX, a failed batch would leave keys without a TTL.
TRANCA_INLINE reply claim_requests::command(const command_words& words) {
    const bool may_be_batched = is_one_of(words.front(), {"SET", "EVAL"});
    return answered(store_.redis.command(words, {undo_, may_be_batched}));
}

TRANCA_INLINE reply claim_requests::unbatched_command(const command_words& words) {
    return answered(store_.redis.command(words, {undo_}));
}

TRANCA_INLINE reply claim_requests::transaction(std::vector<command_words> commands) {
    auto results = answered(store_.redis.transaction(std::move(commands), {undo_}));
    for (const auto& each : results)
        reject_integer_in_string(each);
    return results;
}

TRANCA_INLINE std::optional<std::string> claim_requests::claim_in_turn(const std::string& script,
                                                                       const std::string& second_key) {
    const auto& queue = *store_.queue();
    const auto functions =
        ticket_ ? std::string{wake_function}.append(queue_with_ticket) : std::string{queue_without_ticket};
    arguments eval{"EVAL",    functions + script, 4,      store_.key,   second_key,
                   queue.key, queue.seen_key,     owner_, store_.ttl_ms};
    if (ticket_) {
        eval.insert(eval.end(), {ticket_->id(), ticket_->time_waited().count()});
        ticket_->on_claim_sent();
    }
    const auto result = command(words_of(eval));
    const int type = result.native_handle().type;
    if (type == REDIS_REPLY_STRING) return result.text();
    if (type != REDIS_REPLY_ARRAY) throw error(errc::protocol, "expected a grant or a place in the queue");
    const auto rank = result[0].integer();
    if (ticket_) ticket_->on_queued(rank, result[1].succeeded());
    return std::nullopt;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
