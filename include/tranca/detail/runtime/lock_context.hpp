#pragma once

// What all acquisitions and leases of one primitive have in common. Immutable.
//
// A lock has one or more keys. A mutex has one. A multi_mutex has one for each name, and needs them all.
// A quorum_mutex has one on each master, and needs a majority.

#include <tranca/detail/protocol/lease_state.hpp>
#include <tranca/detail/protocol/protocol.hpp>
#include <tranca/detail/runtime/client_state.hpp>
#include <tranca/detail/runtime/local_queue.hpp>

namespace tranca::inline v2::detail {

class lease_backend;

struct lock_context {
    std::vector<std::shared_ptr<client_state>> clients;     ///< One, or one for each master of a quorum.
    std::vector<std::shared_ptr<const protocol>> commands;  ///< One, or one for each name.
    lease_times times;
    tranca::replicas replicas{};
    std::size_t prefix_size = 0;                         ///< A key is a prefix of this size and a name.
    std::shared_ptr<per_process<local_queue>> queues{};  ///< Null: threads do not pass this lock on.
    std::shared_ptr<const lease_backend> backend{};      ///< Null: Redis.
    milliseconds time_limit{};      ///< Of a quorum, for the replies of its masters. Otherwise zero.
    bool has_plain_fences = false;  ///< It draws fences outside the script, if the server allows it.
    bool is_recursive = false;      ///< The guards of one thread share a lease.
    bool is_writer = false;         ///< It is the exclusive side of a shared_mutex.
    bool allows_hand_off = false;

    [[nodiscard]] bool is_quorum() const noexcept { return clients.size() > 1; }
    [[nodiscard]] std::size_t key_count() const noexcept { return std::max(clients.size(), commands.size()); }
    [[nodiscard]] std::size_t keys_needed() const noexcept { return is_quorum() ? key_count() / 2 + 1 : key_count(); }

    // Of the key with this index.
    [[nodiscard]] client_state& client(std::size_t index = 0) const noexcept { return *clients_of(index).front(); }
    [[nodiscard]] client_list clients_of(std::size_t index) const noexcept {
        return {&clients[is_quorum() ? index : 0], 1};
    }
    [[nodiscard]] const protocol& commands_of(std::size_t index = 0) const noexcept {
        return *commands[is_quorum() ? 0 : index];
    }
    [[nodiscard]] const key& name(std::size_t index = 0) const noexcept { return commands_of(index).name(); }

    [[nodiscard]] local_queue& queue() const { return queues->get(); }
    [[nodiscard]] milliseconds command_timeout() const noexcept { return client().where().command_timeout; }
    [[nodiscard]] milliseconds reply_time_limit() const noexcept {
        return time_limit > milliseconds::zero() ? time_limit : command_timeout();
    }

    /// Has any of its servers ever replied?
    [[nodiscard]] bool was_reached() const noexcept { return std::ranges::any_of(clients, &client_state::was_reached); }

    /// Are too many of its servers silent?
    [[nodiscard]] bool is_silent() const noexcept {
        const auto silent = static_cast<std::size_t>(std::ranges::count_if(clients, &client_state::is_silent));
        return silent > key_count() - keys_needed();
    }

    /// The same error, with the operation and the key in its text: `cannot extend "lock:a": ...`.
    [[nodiscard]] error cannot(std::string_view operation, const error& failure) const {
        const auto text = fmt::format("cannot {} \"{}\": {}", operation, name().printable(), failure.text());
        return in_doubt_if(error{failure.reason(), text}, failure.in_doubt());
    }
};

}  // namespace tranca::inline v2::detail
