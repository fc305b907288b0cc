#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <tranca/detail/fifo/ticket.hpp>
#include <tranca/detail/leases/server_store.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The requests of one run of a primitive's algorithm, each of which is taken back if it times out.
class claim_requests {
public:
    claim_requests(const server_store& store, const std::string& owner, ticket* place);
    claim_requests(const claim_requests&) = delete;
    claim_requests& operator=(const claim_requests&) = delete;

    reply command(const command_words& words);

    /// For a script that includes the application's commands, which may be slow or have large replies.
    reply unbatched_command(const command_words& words);

    reply transaction(std::vector<command_words> commands);

    /// Runs a script that calls must_wait(), with the lock and `second_key` as its first keys, and the owner token and
    /// the TTL as its first arguments. Returns its string if it has granted the lock.
    [[nodiscard]] std::optional<std::string> claim_in_turn(const std::string& script, const std::string& second_key);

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

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/leases/claim_requests.ipp>
#endif
