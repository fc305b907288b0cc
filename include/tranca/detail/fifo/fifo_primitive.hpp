#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <tranca/detail/fifo/fifo_stores.hpp>
#include <tranca/detail/fifo/fifo_wait.hpp>
#include <tranca/detail/leases/server_primitive.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The base class of fifo_lock and read_lock. A wait alternates between claim_in_turn() and fifo_wait::pause_for().
class fifo_primitive : public server_primitive {
protected:
    fifo_primitive(std::shared_ptr<const fifo_store> holders, poll_schedule polling) noexcept
        : server_primitive(std::move(holders), polling) {}

    /// Sends one claim, with the ticket of the wait if there is one. Returns the script's string if it has granted the
    /// lock, and nothing if the lock is busy or it is another waiter's turn.
    [[nodiscard]] std::optional<std::string> claim_in_turn(claim_requests& redis, const std::string& owner) const {
        auto* const wait = static_cast<fifo_wait*>(redis.wait);  // Every wait comes from wait_until() below.
        const bool has_ticket = wait != nullptr && wait->has_ticket();
        const auto claim = has_ticket ? wait->begin_claim(owner) : store_as<fifo_store>().claim_command(owner);
        const auto result = redis.command(words_of(claim));

        const int type = result.native_handle().type;
        if (type == REDIS_REPLY_STRING) return result.text();
        if (type != REDIS_REPLY_ARRAY) throw error(errc::protocol, "expected a grant or a place in the queue");
        const auto rank = result[0].integer();
        if (has_ticket) wait->on_queued(rank, /*can_be_woken=*/result[1].succeeded());
        return std::nullopt;
    }

private:
    guard wait_until(const wait_limit& limit) const final {
        auto terms = terms_of_wait();
        terms.has_tickets = true;
        fifo_wait wait{store_as<fifo_store>(), terms, limit};
        return repeat_attempts(wait);
    }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
