#include "verify/faults/worker.hpp"

#include <unistd.h>

#include <algorithm>
#include <limits>
#include <thread>
#include <utility>

#include <tranca/error.hpp>

#include "support/deadline.hpp"

namespace tranca::faults_test {

using namespace std::chrono_literals;
using std::chrono::microseconds;
using std::this_thread::sleep_for;

worker::worker(const workload_settings& settings, const workload& load, std::int64_t thread, std::stop_token stop)
    : settings_{settings},
      load_{load},
      thread_{thread},
      stop_{std::move(stop)},
      log_{settings.file},
      resource_{settings.resource},
      random_{settings.seed + 7'919 * static_cast<std::uint64_t>(thread)},
      prefix_{std::to_string(::getpid()) + "." + std::to_string(thread) + "."} {}

void worker::run() {
    load_.attach_this_thread(thread_);
    while (!should_exit) {
        auto next = load_.next(random_, thread_);
        is_async_ = is_steady() && settings_.uses_async && below(3) == 0;
        if (auto held = acquire(std::move(next), next_wait())) {
            work(held);
            leave(held);
        }
        pause();
    }
}

bool worker::has_bug(injected_bug which) const { return settings_.bug == which; }
bool worker::is_steady() const { return settings_.pace == pace::steady; }
bool worker::is_long_holder() const { return thread_ >= settings_.threads; }
std::int64_t worker::below(std::int64_t bound) {
    return static_cast<std::int64_t>(random_() % static_cast<std::uint64_t>(std::max<std::int64_t>(bound, 1)));
}

// Records the entry once for each lock name of the current turn.
void worker::write(const record& entry) const {
    for (const auto& name : turn_->names)
        write_for(name, entry);
}
void worker::write_for(const std::string& name, record entry) const {
    entry.shared = turn_->shared;
    entry.lease = turn_->lease.ttl.count();
    entry.thread = thread_ + 1;
    entry.has_several_names = turn_->names.size() > 1;
    entry.lock = name;
    entry.attempt = attempt_on(name);
    log_.write(entry);
}
std::string worker::attempt_on(const std::string& name) const { return prefix_ + std::to_string(count_) + "/" + name; }

milliseconds worker::next_wait() {
    if (settings_.pace == pace::brief) return 0ms;
    // Some waits are short, so that their timeout races with a notification.
    return below(4) == 0 ? milliseconds{below(60)} : settings_.wait;
}

any_guard worker::acquire(turn next, milliseconds wait) {
    turn_ = std::move(next);
    ++count_;
    write({.operation = op::acquire, .phase = phase::invoked, .wait = wait.count()});
    requested_ = now();
    try {
        auto held = turn_->acquire(wait, is_async_, stop_);
        if (has_bug(injected_bug::returns_late)) sleep_for(1'500ms);
        if (!held) write({.operation = op::acquire, .phase = phase::failed, .why = "busy"});
        else write_grant(held);
        return held;
    } catch (const error& failure) {
        const auto outcome = failure.in_doubt() ? phase::unknown : phase::failed;
        write({.operation = op::acquire, .phase = outcome, .why = failure.what()});
        return {};
    }
}

void worker::write_grant(const any_guard& held) {
    fence_ = held->fence(turn_->names.front());
    if (has_bug(injected_bug::decreases_tokens)) fence_ = 1'000'000'000'000U - count_;
    permits_ = held->permit_numbers();
    if (permits_.empty()) permits_.assign(static_cast<std::size_t>(turn_->permits), -1);
    const auto wall = std::chrono::system_clock::now().time_since_epoch();
    record grant{.operation = op::acquire,
                 .phase = phase::ok,
                 .permits = permits_,
                 .valid_until = end_of(held),
                 .wall = std::chrono::duration_cast<microseconds>(wall).count(),
                 .promised_until = promised_end_of(held)};
    for (const auto& name : turn_->names) {
        grant.fence = name == turn_->names.front() ? fence_ : held->fence(name);
        write_for(name, grant);
    }
}

instant worker::end_of(const any_guard& held) const {
    const auto until = std::min(held->safe_until(), clock::now() + 1h);  // a naive lock never expires
    return (until + (has_bug(injected_bug::ignores_expiry) ? 1h : 0h)).time_since_epoch().count();
}

// Returns how long the lease options guarantee the lock to a healthy holder.
instant worker::promised_end_of(const any_guard& held) const {
    const auto& lease = turn_->lease;
    if (lease.renew_every == 0ms) return end_of(held);
    if (lease.max_hold > 0ms) return std::max(end_of(held), requested_ + lease.max_hold.count() * per_ms);
    return std::numeric_limits<instant>::max();
}

microseconds worker::next_hold() {
    if (is_long_holder()) return settings_.ttl + milliseconds{below(2 * settings_.ttl.count())};
    return microseconds{below(settings_.hold.count() * 1'000)};
}

microseconds worker::next_check() {
    if (is_long_holder()) return 30ms;
    return microseconds{(200 + below(800)) * (is_steady() ? 15 : 1)};
}

void worker::work(any_guard& held) {
    const auto lost = is_steady() ? held->lost() : std::stop_token{};
    const auto value = access(false, 0);
    const auto leaves = clock::now() + next_hold();
    if (below(4) == 0) extend(held);
    if (turn_->shared && below(3) == 0) change_mode(held);
    do {
        sleep_for(next_check());
        check_guard(held);
    } while (clock::now() < leaves && held->is_valid() && !stop_.stop_requested());
    if (is_steady() && !held->is_valid()) await_loss_report(lost);
    if (turn_->shared) return;
    if (value) access(true, *value + 1);
    if (turn_->can_change_mode && below(3) == 0) change_mode(held);
}

// The time is read first, so that a guard recorded as valid was certainly valid at that time.
void worker::check_guard(const any_guard& held) {
    write({.time = now(),
           .operation = op::check,
           .phase = held->is_valid() ? phase::ok : phase::failed,
           .valid_until = end_of(held)});
}

void worker::await_loss_report(const std::stop_token& lost) {
    write({.operation = op::loss, .phase = phase::invoked});
    instant unreported_at = 0;
    static_cast<void>(testing::eventually(1s, [&] {
        const auto time = now();
        if (lost.stop_requested()) return true;
        unreported_at = time;
        return false;
    }));
    if (unreported_at != 0) write({.time = unreported_at, .operation = op::loss, .phase = phase::failed});
}

void worker::extend(any_guard& held) {
    write({.operation = op::extend, .phase = phase::invoked});
    try {
        if (held->extend()) write({.operation = op::extend, .phase = phase::ok, .valid_until = end_of(held)});
        else write({.operation = op::extend, .phase = phase::failed});
    } catch (const error& failure) {
        write({.operation = op::extend, .phase = phase::unknown, .why = failure.what()});
    }
}

// Upgrades or downgrades a shared_mutex, which is recorded as a release followed by a new attempt.
void worker::change_mode(any_guard& held) {
    const auto wait = next_wait();
    write({.operation = op::release, .phase = phase::invoked});
    // Both invocations are recorded first, because a client that is killed now may hold the lock in either mode.
    write_next({.operation = op::acquire, .phase = phase::invoked, .wait = wait.count()}, !turn_->shared);
    auto result = mode_change::refused;
    try {
        result = turn_->shared ? held->upgrade(wait, stop_) : held->downgrade();
    } catch (const error&) {  // the mode is unknown, and the lock is about to be released
        return write_next({.operation = op::acquire, .phase = phase::unknown}, !turn_->shared);
    }
    const bool is_lost = result == mode_change::lost;
    write({.operation = op::release, .phase = is_lost ? phase::failed : phase::ok});
    if (result == mode_change::changed) turn_->shared = !turn_->shared;
    ++count_;
    if (is_lost) write({.operation = op::acquire, .phase = phase::failed});
    else write_grant(held);
}

void worker::write_next(const record& entry, bool is_shared) {
    ++count_;
    const bool was_shared = std::exchange(turn_->shared, is_shared);
    write(entry);
    turn_->shared = was_shared;
    --count_;
}

// Each name of a multi_mutex protects its own register, but accessing the first is enough.
std::optional<std::int64_t> worker::access(bool writes, std::int64_t value) {
    const bool is_plain_semaphore =
        settings_.kind == "semaphore" || settings_.kind == "guarded_semaphore" || settings_.kind == "atomic_semaphore";
    if (is_plain_semaphore || (is_steady() && fence_ == 0))
        return std::nullopt;  // unnumbered permits protect no register
    record requested{.process = ::getpid(), .operation = op::access, .fence = fence_, .writes = writes, .value = value};
    requested.lock = turn_->names.front();
    requested.attempt = attempt_on(requested.lock);
    if (!permits_.empty()) requested.permits = {permits_.front()};
    return resource_.access(requested);
}

void worker::leave(any_guard& held) {
    if (settings_.pace == pace::dense && below(64) == 0) abandon(held);
    else if (is_steady() && below(24) == 0) release_later(held);
    else release(held);
}

void worker::abandon(any_guard& held) {
    write({.operation = op::release, .phase = phase::invoked});
    if (has_bug(injected_bug::removes_the_ttl)) load_.command({"PERSIST", "lock:" + turn_->names.front()});
    held->abandon();
    write({.operation = op::release, .phase = phase::unknown, .why = "abandoned"});
}

void worker::release(any_guard& held) {
    write({.operation = op::release, .phase = phase::invoked});
    auto result = release_result::released;
    if (has_bug(injected_bug::deletes_the_key)) {
        held->abandon();
        load_.command({"DEL", "lock:" + turn_->names.front()});
    } else {
        result = held->release();
    }
    const bool is_done = result == release_result::released || has_bug(injected_bug::hides_the_loss);
    const bool is_unknown = result == release_result::unknown;
    write({.operation = op::release, .phase = is_done ? phase::ok : is_unknown ? phase::unknown : phase::failed});
}

void worker::release_later(any_guard& held) {
    write({.operation = op::release, .phase = phase::invoked});
    const milliseconds time{below(150)};
    record outcome{.operation = op::release, .phase = phase::unknown, .why = "release_after"};
    held->release_after(time);
    outcome.promised_until = now() + time.count() * per_ms;
    write(outcome);
}

void worker::pause() {
    if (is_steady()) return sleep_for(milliseconds{below(20)});
    if (settings_.pace == pace::dense) return sleep_for(microseconds{below(1'500)});
    if (settings_.pace == pace::brief) return sleep_for(microseconds{2'000 + below(6'000)});
    constexpr instant round = 250 * per_ms;  // all clients come back at the same time
    const auto next = (now() / round + 1) * round + below(4 * per_ms);
    while (!should_exit && now() < next)
        sleep_for(1ms);
}

}  // namespace tranca::faults_test
