#include <tranca/lockable.hpp>

#include <tuple>

#include <tranca/detail/runtime/lock.hpp>
#include <tranca/detail/runtime/thread_leases.hpp>
#include <tranca/shared_mutex.hpp>

namespace tranca::inline v1 {

lockable::lockable(const shared_mutex& primitive) : exclusive_(primitive), shared_(primitive.shared()) {}

namespace {

using detail::this_thread_number;

// std::lock() takes one lock, tries the others, and releases the first if one is taken. Threads that do so in several
// orders can refuse one another for ever. So a thread that was refused several times pauses after such a release, when
// it holds nothing. The pause must be long enough for the round trips of another thread.
struct refusals {
    unsigned in_a_row = 0;
    bool last_try_failed = false;
    clock::duration round_trip{};  // of the last try
};
thread_local refusals refused;
constexpr unsigned usual_refusals = 3;

void pause_after_refusals() {
    if (!std::exchange(refused.last_try_failed, false) || refused.in_a_row <= usual_refusals) return;
    const auto unit = std::clamp<clock::duration>(2 * refused.round_trip, milliseconds{1}, milliseconds{50});
    const auto most = unit * (1U << std::min(refused.in_a_row - usual_refusals, 6U));
    std::this_thread::sleep_for(clock::now().time_since_epoch() % most);  // as good as random
}

}  // namespace

bool lockable::try_lock() {
    const auto begun = clock::now();
    const bool is_locked = keep(exclusive_.try_acquire(), mode::exclusive);
    refused = {.in_a_row = is_locked ? 0 : refused.in_a_row + 1,
               .last_try_failed = !is_locked,
               .round_trip = clock::now() - begun};
    return is_locked;
}

bool lockable::keep(guard held, mode how) {
    if (held.empty()) return false;
    const std::lock_guard lock{mutex_};
    holders_.insert(holders_.begin(), {this_thread_number(), how, std::move(held)});
    return true;
}

void lockable::release(mode how) noexcept {
    std::unique_lock lock{mutex_};
    // An ended lease goes before a live one: the holder of the live one may still rely on it.
    const auto rank = [&](const holder& entry) {
        return std::tuple{entry.how != how, entry.thread != this_thread_number(), static_cast<bool>(entry.held)};
    };
    const auto chosen = std::ranges::min_element(holders_, {}, rank);
    if (chosen == holders_.end() || chosen->how != how) return;
    guard held = std::move(chosen->held);
    holders_.erase(chosen);
    lock.unlock();
    auto [must_end_lease, result] = detail::internals::drop_share(held);
    if (must_end_lease) result = detail::lease_of(held)->release_if_held();
    lock.lock();
    last_release_ = result;
    lock.unlock();
    pause_after_refusals();
}

std::stop_token lockable::lost() const noexcept {
    std::unique_lock lock{mutex_};
    const auto this_holder = std::ranges::find(holders_, this_thread_number(), &holder::thread);
    const auto held = this_holder == holders_.end() ? nullptr : detail::lease_of(this_holder->held);
    lock.unlock();  // lost() may run listeners that use this object
    return held ? held->lost() : std::stop_token{};
}

void lockable::require() const {
    const std::lock_guard lock{mutex_};
    const auto this_holder = std::ranges::find(holders_, this_thread_number(), &holder::thread);
    if (this_holder == holders_.end() || !this_holder->held) throw lease_lost("a lock that was required is not held");
}

std::optional<release_result> lockable::last_release() const noexcept {
    const std::lock_guard lock{mutex_};
    return last_release_;
}

}  // namespace tranca::inline v1
