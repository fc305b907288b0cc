#include <tranca/managed/detail/util/fork_safety.hpp>

#include <algorithm>
#include <mutex>
#include <set>

#include <tranca/managed/detail/system/system.hpp>
#include <tranca/managed/detail/util/scope_exit.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

struct fork_registry {
    // The registry is leaked because threads may still use it while the process exits.
    static fork_registry& get() {
        static auto* const instance = new fork_registry;
        return *instance;
    }

    fork_registry() {
        os::call_around_fork([] { get().mutex.lock(); }, [] { get().mutex.unlock(); }, [] { get().become_child(); });
    }

    void become_child() {
        ++forks;
        forked_at = std::chrono::steady_clock::now();
        std::ranges::for_each(sockets, os::close);
        sockets.clear();
        mutex.unlock();
    }

    std::atomic<std::uint64_t> forks{0};
    std::chrono::steady_clock::time_point forked_at{};
    std::mutex mutex;  // Held during fork().
    std::set<int> sockets;
};

}  // namespace

process_mark::process_mark() noexcept : forks_(&fork_registry::get().forks) {}

std::chrono::steady_clock::time_point forked_at() noexcept { return fork_registry::get().forked_at; }

fork_safe_lock::fork_safe_lock(std::mutex& mutex) : no_fork_(fork_registry::get().mutex), lock_(mutex) {}

int open_socket(int family) {
    auto& self = fork_registry::get();
    const std::lock_guard lock{self.mutex};
    const int descriptor = os::open_socket(family);
    if (descriptor < 0) return descriptor;
    const scope_fail close{[descriptor] { os::close(descriptor); }};
    self.sockets.insert(descriptor);
    return descriptor;
}

void close_socket(int descriptor) noexcept {
    auto& self = fork_registry::get();
    const std::lock_guard lock{self.mutex};
    self.sockets.erase(descriptor);
    os::close(descriptor);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
