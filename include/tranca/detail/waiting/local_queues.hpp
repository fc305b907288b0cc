#pragma once

#include <mutex>
#include <string>
#include <vector>

#include <tranca/detail/waiting/queue_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The queue_policy of one connection, and the mutex that protects it. Waiting threads use both through lock_wait.
struct local_queues {
    void on_release_sent(const std::vector<std::string>& keys) noexcept {
        const std::lock_guard lock{mutex};
        policy.on_release_sent(keys, clock::now());
    }

    void on_release_answered(const std::vector<std::string>& keys) noexcept {
        const std::lock_guard lock{mutex};
        policy.on_release_answered(keys, clock::now());
    }

    std::mutex mutex;
    queue_policy policy;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
