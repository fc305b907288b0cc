#include <tranca/acquirable.hpp>

#include <unistd.h>

#include <cstdlib>
#include <new>
#include <tuple>

#include <tranca/detail/runtime/lock.hpp>
#include <tranca/lockable.hpp>
#include <tranca/shared_mutex.hpp>

namespace tranca {

namespace {

std::atomic<bool> is_exiting{false};

// exit() destroys thread_local objects first. An atexit handler that one of their destructors registers
// runs before static objects are destroyed.
struct exit_notice {
    ~exit_notice() {
        const bool is_of_main = ::gettid() == ::getpid();
        if (is_of_main) static_cast<void>(std::atexit([] { is_exiting = true; }));
    }
};

const exit_notice& notice_exit() {
    thread_local const exit_notice of_this_thread;
    return of_this_thread;
}
[[maybe_unused]] const auto& of_loading_thread = notice_exit();  // main() may never construct a lock

}  // namespace

acquirable::acquirable(std::shared_ptr<const detail::lock> impl) noexcept : impl_(std::move(impl)) { notice_exit(); }

// When main() returns, static locks are destroyed while other threads may still use them. So a reference to their state is leaked then.
acquirable::~acquirable() {
    using shared = std::shared_ptr<const detail::lock>;
    alignas(shared) std::array<std::byte, sizeof(shared)> kept;
    if (is_exiting) new (kept.data()) shared{impl_};
}

static void report_if_held_here(const detail::lock_context& lock) {
    const auto holder = lock.can_pass_on() ? lock.queue().holder() : nullptr;
    if (holder && holder->held() && holder->was_acquired_by_this_thread())
        lock.pool().report(event::kind::waits_for_itself, lock.name(), "this thread already holds it");
}

guard acquirable::acquire(std::stop_token stop) const {
    const auto primitive = impl_;  // *this may be destroyed during the wait
    const auto& lock = primitive->context();
    report_if_held_here(lock);
    auto held = try_acquire_until(clock::time_point::max(), std::move(stop));
    if (held.busy()) throw error(errc::stopped, "cannot acquire \"" + lock.name().printable() + "\"");
    return held;
}

guard acquirable::try_acquire() const { return try_acquire_until(clock::time_point::min()); }

guard acquirable::try_acquire_until(clock::time_point deadline, std::stop_token stop) const try {
    detail::thread_caller me{stop, impl_->context().pool().closing()};
    return detail::acquire(me, impl_, deadline).get();
} catch (const error&) {
    // exit() has destroyed a static client. An uncaught error would abort the process, so give exit() time to finish.
    if (is_exiting && ::gettid() != ::getpid()) detail::interrupt{stop}.wait_until(deadline_after(milliseconds{1'000}));
    throw;
}

const key& acquirable::main_key() const noexcept { return impl_->context().name(); }

guard::guard(std::shared_ptr<detail::lease> held) noexcept : lease_(std::move(held)) {}

guard& guard::operator=(guard&& other) noexcept {
    if (this == &other) return *this;
    if (lease_) lease_->release_if_held();
    lease_ = std::move(other.lease_);
    return *this;
}

guard::~guard() {
    if (lease_) lease_->release_if_held();
}

guard::operator bool() const& noexcept { return lease_ && lease_->held(); }

bool guard::is_released() const noexcept { return !lease_ || lease_->is_released(); }

clock::time_point guard::safe_until() const noexcept {
    return lease_ ? lease_->safe_until() : clock::time_point::min();
}

std::stop_token guard::lost() const noexcept { return lease_ ? lease_->lost() : std::stop_token{}; }

std::optional<std::uint64_t> guard::fence() const noexcept {
    const auto number = lease_ ? lease_->fence() : 0;
    return number == 0 ? std::nullopt : std::optional{number};
}

std::span<const std::int64_t> guard::permits() const noexcept {
    return lease_ ? std::span<const std::int64_t>{lease_->acquired().permits} : std::span<const std::int64_t>{};
}

std::int64_t guard::replicas() const noexcept { return lease_ ? lease_->acquired().replicas : 0; }

bool guard::extend() { return lease_ && lease_->extend(); }

release_result guard::release() noexcept { return lease_ ? lease_->release() : release_result::expired; }

void guard::abandon() noexcept {
    if (lease_) lease_->abandon();
}

void guard::release_after(milliseconds time) {
    if (lease_) lease_->release_after(time);
}

lockable::lockable(const shared_mutex& primitive) : exclusive_(primitive), shared_(primitive.shared()) {}

namespace {

std::uint64_t this_thread_number() noexcept {
    static std::atomic<std::uint64_t> last_number{0};
    thread_local const std::uint64_t number = ++last_number;
    return number;
}

// std::lock() takes one lock, tries the others, and releases the first if one is taken. Threads that do so in several orders can refuse
// one another for ever. So a thread that was refused several times pauses after such a release, when it holds nothing.
struct refusals {
    unsigned in_a_row = 0;
    bool last_try_failed = false;
};
thread_local refusals refused;
constexpr unsigned usual_refusals = 3;

void pause_after_refusals() {
    if (!std::exchange(refused.last_try_failed, false) || refused.in_a_row <= usual_refusals) return;
    const auto most = std::chrono::nanoseconds{milliseconds{1U << std::min(refused.in_a_row - usual_refusals, 6U)}};
    std::this_thread::sleep_for(clock::now().time_since_epoch() % most);  // as good as random
}

}  // namespace

bool lockable::try_lock() {
    const bool is_locked = keep(exclusive_.try_acquire(), mode::exclusive);
    refused = {.in_a_row = is_locked ? 0 : refused.in_a_row + 1, .last_try_failed = !is_locked};
    if (refused.in_a_row == usual_refusals) report_if_held_here(exclusive_.impl()->context());
    return is_locked;
}

bool lockable::keep(guard held, mode how) {
    if (held.busy()) return false;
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
    const guard held = std::move(chosen->held);
    holders_.erase(chosen);
    lock.unlock();
    const auto result = held.lease()->release_if_held();
    lock.lock();
    last_release_ = result;
    lock.unlock();
    pause_after_refusals();
}

std::stop_token lockable::lost() const noexcept {
    std::unique_lock lock{mutex_};
    const auto found = std::ranges::find(holders_, this_thread_number(), &holder::thread);
    const auto held = found == holders_.end() ? nullptr : found->held.lease();
    lock.unlock();  // lost() may run listeners that use this object
    return held ? held->lost() : std::stop_token{};
}

void lockable::require() const {
    const std::lock_guard lock{mutex_};
    const auto found = std::ranges::find(holders_, this_thread_number(), &holder::thread);
    if (found == holders_.end() || !found->held) throw lease_lost("a lock that was required is not held");
}

std::optional<release_result> lockable::last_release() const noexcept {
    const std::lock_guard lock{mutex_};
    return last_release_;
}

}  // namespace tranca
