#pragma once

#include <tranca/detail/renewal/lockable_state.hpp>

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>

#include <tranca/detail/system/exit_detection.hpp>
#include <tranca/detail/util/scope_exit.hpp>
#include <tranca/detail/util/strings.hpp>
#include <tranca/detail/waiting/wait_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE lockable_state::lockable_state(std::unique_ptr<const acquirable> lock) : lock_(std::move(lock)) {
    guard_renewer::require_thread_safe(*lock_->store_);
    os::watch_for_exit();
}

// If the calling thread holds the lock, the lock is released, but the thread keeps its turn. Otherwise, a waiting
// thread would enter its critical section during exit().
TRANCA_INLINE void lockable_state::dispose(lockable_state* state, const void* adapter) noexcept {
    // This check may take the lock of the dynamic loader, so it must come before `shared.mutex` is locked.
    const bool may_be_exiting = os::may_be_destroyed_by_exit(adapter);
    auto& shared = state->turns_.get();
    renewing_guard own_hold;
    std::unique_lock lock{shared.mutex};
    const bool is_own_turn = shared.owner == std::this_thread::get_id();
    const bool is_foreign_turn = !is_own_turn && shared.owner != std::thread::id{};
    const bool is_in_use = is_foreign_turn || shared.ended.has_waiters() || may_be_exiting;
    shared.is_disposed = true;
    if (is_own_turn) own_hold = std::move(shared.held);
    if (!shared.held.empty()) shared.held.renewer_->stop_renewing();
    lock.unlock();
    own_hold = {};

    // Leaking the state leaks its connection too, whose spare threads would crash after a dlclose().
    if (is_in_use) state->lock_->store_->renewal_threads().end_spares();

    static std::atomic<lockable_state*> leaked{nullptr};  // The list keeps leak detectors quiet.
    if (is_in_use) state->next_leaked_ = leaked.exchange(state);
    else delete state;
}

TRANCA_INLINE bool lockable_state::try_lock_until(const wait_limit& limit) {
    enum class progress { waiting_for_turn, acquiring, holding };
    auto reached = progress::waiting_for_turn;
    const scope_exit give_up{[&] {
        if (reached == progress::acquiring) end_turn();
    }};

    renewing_guard held{lock_->with_events([&] {
        const bool has_turn = take_turn(limit.time_left());
        if (!has_turn) return guard{};
        reached = progress::acquiring;
        return lock_->wait_until(limit);
    })};
    if (held.empty()) return false;
    keep(std::move(held));
    reached = progress::holding;
    return true;
}

TRANCA_INLINE bool lockable_state::take_turn(milliseconds timeout) {
    auto& shared = turns_.get();
    const auto deadline = deadline_after(std::clamp(timeout, milliseconds::zero(), longest_duration));
    const auto is_free = [&] { return shared.owner == std::thread::id{}; };
    std::unique_lock lock{shared.mutex};
    // A call that cannot wait, such as try_lock(), bypasses the FIFO order. Otherwise, std::scoped_lock, which uses
    // try_lock() for all but one of its locks, would keep failing as long as any thread waits.
    const bool is_single_attempt = timeout <= milliseconds::zero();
    const bool has_turn =
        is_single_attempt ? is_free() : shared.ended.wait_for(lock, (std::min)(timeout, longest_duration), is_free);
    if (!has_turn) return false;
    shared.owner = std::this_thread::get_id();
    const auto gap_end = (std::min)(shared.gap_end, deadline);
    lock.unlock();
    std::this_thread::sleep_until(gap_end);
    return true;
}

TRANCA_INLINE void lockable_state::keep(renewing_guard held) noexcept {
    auto& shared = turns_.get();
    const std::lock_guard lock{shared.mutex};
    if (shared.is_disposed) held.renewer_->stop_renewing();
    shared.held = std::move(held);
    shared.held_since = clock::now();
}

TRANCA_INLINE void lockable_state::end_turn() noexcept {
    auto& shared = turns_.get();
    std::unique_lock lock{shared.mutex};
    renewing_guard held = std::move(shared.held);
    const auto gap = held.empty() ? clock::duration{} : gap_for_other_processes(clock::now() - shared.held_since);
    lock.unlock();
    held = {};
    lock.lock();
    if (shared.ended.has_waiters()) shared.gap_end = clock::now() + gap;
    shared.owner = {};
    shared.ended.notify();
}

TRANCA_INLINE void lockable_state::require() {
    auto& shared = turns_.get();
    const std::lock_guard lock{shared.mutex};
    if (shared.owner == std::this_thread::get_id() && shared.held) return;
    throw lease_lost("this thread does not hold \"" + printable(lock_->store_->description()) + "\" or has lost it");
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
