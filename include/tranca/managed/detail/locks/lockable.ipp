#include <tranca/managed/lockable.hpp>

#include <tuple>

#include <tranca/managed/detail/runtime/lock.hpp>
#include <tranca/managed/detail/runtime/thread_leases.hpp>
#include <tranca/managed/shared_mutex.hpp>

namespace tranca::inline TRANCA_ABI::managed {

lockable::lockable(const shared_mutex& primitive) : exclusive_(primitive), shared_(primitive.shared()) {}

namespace {

using detail::this_thread_number;

// std::lock() takes one lock, tries the others, and releases the first if one is busy. Threads that do so in different
// orders can livelock. After several failed attempts, a thread therefore backs off following that release, when it
// holds nothing. The delay must be long enough for another thread to complete its round trips.
struct try_lock_history {
    unsigned consecutive_failures = 0;
    bool last_try_failed = false;
    clock::duration round_trip{};  // The duration of the last attempt.
};
thread_local try_lock_history recent_tries;
constexpr unsigned failures_before_backoff = 3;

void back_off_if_livelocked() {
    if (!std::exchange(recent_tries.last_try_failed, false) ||
        recent_tries.consecutive_failures <= failures_before_backoff)
        return;
    const auto unit = std::clamp<clock::duration>(2 * recent_tries.round_trip, milliseconds{1}, milliseconds{50});
    const auto max_delay = unit * (1U << std::min(recent_tries.consecutive_failures - failures_before_backoff, 6U));
    std::this_thread::sleep_for(clock::now().time_since_epoch() % max_delay);  // The clock provides the jitter.
}

}  // namespace

lockable::~lockable() {
    std::vector<holder> remaining;
    {
        const detail::fork_safe_lock lock{mutex_};
        remaining.swap(holders_);
    }
    for (auto& each : remaining)
        if (each.thread != this_thread_number()) each.held.abandon();
}

bool lockable::try_lock() {
    const auto begun = clock::now();
    const bool is_locked = keep(exclusive_.try_acquire(), mode::exclusive);
    recent_tries = {.consecutive_failures = is_locked ? 0 : recent_tries.consecutive_failures + 1,
                    .last_try_failed = !is_locked,
                    .round_trip = clock::now() - begun};
    return is_locked;
}

const acquirable& lockable::readers() const {
    if (!shared_)
        detail::reject_argument("cannot lock \"{}\" for reading: the lockable was not made from a shared_mutex",
                                exclusive_.main_key().printable());
    return *shared_;
}

bool lockable::keep(guard held, mode how) {
    if (held.empty()) return false;
    const detail::fork_safe_lock lock{mutex_};
    // The guard is moved last, so that a failed allocation does not release it with the mutex locked.
    holders_.insert(holders_.begin(), {this_thread_number(), how, {}})->held = std::move(held);
    return true;
}

guard lockable::take(mode how) noexcept {
    const detail::fork_safe_lock lock{mutex_};
    enum class preference { own, expired, live, of_parent_process, other_mode };
    const auto preference_for = [how](const holder& entry) {
        if (entry.how != how) return preference::other_mode;
        if (entry.thread == this_thread_number()) return preference::own;
        if (detail::lease_of(entry.held)->is_inherited()) return preference::of_parent_process;
        return entry.held ? preference::live : preference::expired;
    };
    const auto chosen = std::ranges::min_element(holders_, {}, preference_for);
    if (chosen == holders_.end() || chosen->how != how) return {};
    guard held = std::move(chosen->held);
    holders_.erase(chosen);
    return held;
}

void lockable::release(mode how) noexcept {
    static_cast<void>(take(how));  // The guard releases here, after which the next owner may destroy *this.
    back_off_if_livelocked();
}

std::stop_token lockable::lost() const noexcept {
    std::shared_ptr<detail::lease> held;
    {
        const detail::fork_safe_lock lock{mutex_};
        const auto latest = std::ranges::find(holders_, this_thread_number(), &holder::thread);
        if (latest != holders_.end()) held = detail::lease_of(latest->held);
    }
    return held ? held->lost() : std::stop_token{};  // This may run callbacks that use *this.
}

void lockable::require() const {
    const detail::fork_safe_lock lock{mutex_};
    const auto latest = std::ranges::find(holders_, this_thread_number(), &holder::thread);
    if (latest == holders_.end() || !latest->held)
        throw lease_lost("\"" + exclusive_.main_key().printable() + "\" was required but is not held");
}

}  // namespace tranca::inline TRANCA_ABI::managed
