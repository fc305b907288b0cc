#pragma once

#include <functional>
#include <memory>
#include <utility>

#include <tranca/detail/recovery/recovery.hpp>
#include <tranca/detail/renewal/standby_threads.hpp>
#include <tranca/detail/waiting/lock_wait.hpp>
#include <tranca/event.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// What the locks and guards of one connection or quorum share.
struct client_state {
    // These three fields are explained at the functions of `session` that have the same names.
    bool is_thread_safe = true;
    bool can_reconnect = true;
    int max_requests = 16;
    process_local<local_queues> waiters;  ///< A forked child has none of its parent's threads.
    process_local<standby_threads> renewal_threads;
    std::function<void(const event&)> on_event;
};

/// What the copies of a connection share with each other, and with their locks and guards.
struct connection_state : client_state {
    explicit connection_state(std::shared_ptr<session> way_to_redis) : redis(std::move(way_to_redis)) {
        is_thread_safe = redis->is_thread_safe();
        can_reconnect = redis->can_reconnect();
        max_requests = redis->max_requests();
    }

    const std::shared_ptr<session> redis;
    recovery_state failures;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
