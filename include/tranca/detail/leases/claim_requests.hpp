#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <tranca/detail/leases/server_store.hpp>
#include <tranca/detail/util/strings.hpp>
#include <tranca/detail/waiting/lock_wait.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Sends the requests of one *claim*, which is one run of a primitive's algorithm with a new owner token. A request
/// that times out may still run later, so the session then sends the release of that token after it, on the same
/// socket.
class claim_requests {
public:
    /// `store` and `owner` must outlive this object.
    claim_requests(const server_store& store, const std::string& owner, lock_wait* current_wait)
        : wait(current_wait),
          redis_(store.redis),
          undo_([&store, &owner] { return command_list{store.release_command(owner)}; }) {}

    reply command(const command_words& words) {
        // The requests of a batch fail together. If SETNX were batched, one failure could leave many keys without a
        // TTL.
        const bool may_be_batched = is_one_of(words.front(), {"SET", "EVAL"});
        return answered(redis_.command(words, {undo_, may_be_batched}));
    }

    /// Sends a script that includes the application's commands, which may be too slow or too large for a batch.
    reply unbatched_command(const command_words& words) { return answered(redis_.command(words, {undo_})); }

    reply transaction(std::vector<command_words> commands) {
        auto results = answered(redis_.transaction(std::move(commands), {undo_}));
        for (const auto& each : results)
            reject_integer_in_string(each);
        return results;
    }

    /// Returns whether any request has succeeded, and so may have stored the owner token.
    [[nodiscard]] bool has_begun() const noexcept { return has_begun_; }

    lock_wait* const wait;               ///< The wait to which this claim belongs, or null in try_acquire().
    std::optional<reply> replies;        ///< The algorithm sets this for guard::replies().
    std::optional<std::uint64_t> fence;  ///< The algorithm sets this for guard::fence().

private:
    reply answered(reply result) noexcept {
        has_begun_ = true;
        return result;
    }

    session& redis_;
    const undo_command undo_;
    bool has_begun_ = false;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
