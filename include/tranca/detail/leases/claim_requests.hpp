#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <tranca/detail/fifo/fifo_scripts.hpp>
#include <tranca/detail/fifo/fifo_wait.hpp>
#include <tranca/detail/leases/server_store.hpp>
#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The requests of one run of a primitive's algorithm, each of which is taken back if it times out.
class claim_requests {
public:
    claim_requests(const server_store& store, const std::string& owner, ticket* place)
        : store_(store),
          owner_(owner),
          ticket_(place),
          undo_([this] { return command_list{store_.release_command(owner_)}; }) {}

    claim_requests(const claim_requests&) = delete;
    claim_requests& operator=(const claim_requests&) = delete;

    // Only a claim that is a single SET or EVAL may be batched. After SETNX, a failed batch would leave keys without a
    // TTL.
    reply command(const command_words& words) {
        const bool may_be_batched = is_one_of(words.front(), {"SET", "EVAL"});
        return answered(store_.redis.command(words, {undo_, may_be_batched}));
    }

    /// For a script that includes the application's commands, which may be slow or have large replies.
    reply unbatched_command(const command_words& words) { return answered(store_.redis.command(words, {undo_})); }

    reply transaction(std::vector<command_words> commands) {
        auto results = answered(store_.redis.transaction(std::move(commands), {undo_}));
        for (const auto& each : results)
            reject_integer_in_string(each);
        return results;
    }

    /// Runs a script that calls must_wait(), with the lock and `second_key` as its first keys, and the owner token and
    /// the TTL as its first arguments. Returns its string if it has granted the lock.
    [[nodiscard]] std::optional<std::string> claim_in_turn(const std::string& script, const std::string& second_key) {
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

    /// Returns whether any request has succeeded, and so may have stored the owner token.
    [[nodiscard]] bool has_begun() const noexcept { return has_begun_; }

    std::optional<reply> replies;        ///< What the algorithm has read for guard::replies().
    std::optional<std::uint64_t> fence;  ///< What it has issued for guard::fence().

private:
    reply answered(reply result) noexcept {
        has_begun_ = true;
        return result;
    }

    const server_store& store_;
    const std::string& owner_;
    ticket* const ticket_;  // Null unless the thread waits in a queue on the server.
    const undo_command undo_;
    bool has_begun_ = false;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
