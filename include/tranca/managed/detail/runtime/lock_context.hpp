#pragma once

// The immutable configuration that all acquisitions and leases of one primitive share.
//
// A lock has one or more keys. A mutex has one. A multi_mutex has one for each name, and needs them all.
// A quorum_mutex has one on each master, and needs a majority.

#include <tranca/managed/detail/protocol/lease_state.hpp>
#include <tranca/managed/detail/protocol/protocol.hpp>
#include <tranca/managed/detail/runtime/client_state.hpp>
#include <tranca/managed/detail/runtime/local_queue.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class lease_backend;

struct lock_context {
    std::vector<std::shared_ptr<client_state>> clients;     ///< One client, or one per master of a quorum.
    std::vector<std::shared_ptr<const protocol>> commands;  ///< One protocol, or one per name of a multi_mutex.
    lease_times times;
    tranca::managed::replicas replicas{};
    std::size_t prefix_size = 0;                         ///< The length of the key prefix before the name.
    std::shared_ptr<per_process<local_queue>> queues{};  ///< Null if the lock has no local queue.
    std::shared_ptr<const lease_backend> backend{};      ///< Null except for testing::fake_lock.
    milliseconds quorum_timeout{};        ///< The reply timeout for the masters of a quorum, otherwise zero.
    bool uses_fast_path_fencing = false;  ///< Fencing tokens may be issued outside a script. See server_check.hpp.
    bool is_recursive = false;            ///< The guards of one thread share a lease.
    bool is_writer = false;               ///< Set for the exclusive side of a shared_mutex.
    bool allows_hand_off = false;
    bool allows_transactions = false;  ///< Set for mutexes on a single master.

    [[nodiscard]] bool is_quorum() const noexcept { return clients.size() > 1; }
    [[nodiscard]] std::size_t key_count() const noexcept { return std::max(clients.size(), commands.size()); }
    [[nodiscard]] std::size_t keys_needed() const noexcept { return is_quorum() ? key_count() / 2 + 1 : key_count(); }

    // In these accessors, `index` selects one of the key_count() keys.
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
    [[nodiscard]] milliseconds reply_timeout() const noexcept {
        return quorum_timeout > milliseconds::zero() ? quorum_timeout : command_timeout();
    }

    /// Returns whether the lock's server, or a majority of the masters of a quorum, has ever replied.
    [[nodiscard]] bool was_reached() const noexcept {
        const auto reached = static_cast<std::size_t>(std::ranges::count_if(clients, &client_state::was_reached));
        return reached > clients.size() / 2;
    }

    /// Returns whether so many servers are unresponsive that a request is unlikely to succeed.
    [[nodiscard]] bool is_unresponsive() const noexcept {
        const auto silent = static_cast<std::size_t>(std::ranges::count_if(clients, &client_state::is_unresponsive));
        return silent > key_count() - keys_needed();
    }

    /// Returns `failure` with the operation and the key prepended to its message: `cannot extend "lock:a": ...`.
    [[nodiscard]] error wrap_error(std::string_view operation, const error& failure) const {
        const auto text = fmt::format("cannot {} \"{}\": {}", operation, name().printable(), failure.text());
        return in_doubt_if(error{failure.reason(), text}, failure.in_doubt());
    }
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
