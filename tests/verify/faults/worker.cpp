#include "verify/faults/worker.hpp"

#include <unistd.h>

#include <algorithm>
#include <thread>
#include <utility>

#include <tranca/renewing_guard.hpp>

namespace tranca::faults_test {

using namespace std::chrono_literals;
using std::chrono::microseconds;
using std::this_thread::sleep_for;

worker::worker(const workload_settings& settings, const workload& load, std::int64_t thread)
    : settings_{settings},
      load_{load},
      log_{settings.file},
      resource_{settings.resource},
      random_{settings.seed + 7'919 * static_cast<std::uint64_t>(thread)},
      thread_{static_cast<std::size_t>(thread)},
      prefix_{std::to_string(::getpid()) + "." + std::to_string(thread) + "."} {}

void worker::run() {
    while (!should_exit) {
        auto next = load_.next(random_, thread_);
        auto held = acquire(std::move(next), next_wait());
        if (!held.empty() && turn_->is_renewed) {
            renew_until_exit(std::move(held));
        } else if (!held.empty()) {
            work(held);
            leave(held);
        }
        pause();
    }
}

bool worker::has_bug(injected_bug which) const { return settings_.bug == which; }
std::int64_t worker::below(std::int64_t bound) {
    return static_cast<std::int64_t>(random_() % static_cast<std::uint64_t>(std::max<std::int64_t>(bound, 1)));
}

// Records the entry once for each lock name of the current turn.
void worker::write(record entry) const {
    entry.shared = turn_->shared;
    entry.is_permit = turn_->is_permit;
    entry.lease = turn_->ttl.count();
    for (const auto& name : turn_->names) {
        entry.lock = name;
        entry.attempt = attempt_on(name);
        log_.write(entry);
    }
}

std::string worker::attempt_on(const std::string& name) const { return prefix_ + std::to_string(count_) + "/" + name; }

milliseconds worker::next_wait() {
    if (settings_.pace == pace::brief) return 0ms;
    if (settings_.pace == pace::steady) return settings_.wait;
    // Some waits are short, so that their timeout races with a release.
    return below(4) == 0 ? milliseconds{below(60)} : settings_.wait;
}

guard worker::acquire(turn next, milliseconds wait) {
    turn_ = std::move(next);
    ++count_;
    write({.operation = op::acquire, .phase = phase::invoked, .wait = wait.count()});
    try {
        auto held = turn_->lock->try_acquire_for(wait);
        if (has_bug(injected_bug::returns_late)) sleep_for(1'500ms);
        if (held.empty()) write({.operation = op::acquire, .phase = phase::failed, .why = "busy"});
        else write_grant(held);
        return held;
    } catch (const error& failure) {
        const auto outcome = failure.in_doubt() ? phase::unknown : phase::failed;
        write({.operation = op::acquire, .phase = outcome, .why = failure.what()});
        write_error(failure);
        return {};
    }
}

void worker::write_grant(const guard& held) {
    fence_ = held.fence().value_or(0);
    if (has_bug(injected_bug::decreases_tokens)) fence_ = 1'000'000'000'000U - count_;
    const auto wall = std::chrono::system_clock::now().time_since_epoch();
    write({.operation = op::acquire,
           .phase = phase::ok,
           .fence = fence_,
           .valid_until = end_of(held),
           .wall = std::chrono::duration_cast<microseconds>(wall).count()});
}

void worker::write_error(const error& failure) const {
    write(
        {.operation = op::error, .phase = failure.in_doubt() ? phase::unknown : phase::failed, .why = failure.what()});
}

instant worker::end_of(const auto& held) const {
    const auto until = std::min(held.safe_until(), clock::now() + 1h);  // a naive lock never expires
    return (until + (has_bug(injected_bug::ignores_expiry) ? 1h : 0h)).time_since_epoch().count();
}

void worker::work(guard& held) {
    const auto value = access(false, 0);
    const auto leaves = clock::now() + microseconds{below(settings_.hold.count() * 1'000)};
    if (below(4) == 0) extend(held);
    do {
        sleep_for(microseconds{200 + below(settings_.pace == pace::steady ? 20'000 : 800)});
        check_guard(held);
    } while (clock::now() < leaves && held);
    if (value) access(true, *value + 1);
}

void worker::renew_until_exit(guard&& acquired) {
    renewing_guard held{std::move(acquired)};
    while (held && !should_exit) {
        write_check(held);
        sleep_for(100ms);
    }
    write_check(held);
    write({.operation = op::release, .phase = phase::invoked});
    write_release(held.release());
}

void worker::check_guard(const guard& held) { write_check(held); }

// The time is read first, so that a guard recorded as valid was certainly valid at that time.
void worker::write_check(const auto& held) const {
    write({.time = now(),
           .operation = op::check,
           .phase = held ? phase::ok : phase::failed,
           .valid_until = end_of(held)});
}

void worker::extend(guard& held) {
    write({.operation = op::extend, .phase = phase::invoked});
    try {
        if (held.extend()) write({.operation = op::extend, .phase = phase::ok, .valid_until = end_of(held)});
        else write({.operation = op::extend, .phase = phase::failed});
    } catch (const error& failure) {
        write({.operation = op::extend, .phase = phase::unknown, .why = failure.what()});
        write_error(failure);
    }
}

// Appends the attempt's ID to a list, in which test_environment::end() later looks for it.
void worker::commit(guard& held) {
    const auto& name = turn_->names.front();
    write({.operation = op::release, .phase = phase::invoked});
    try {
        held.commit({{"RPUSH", "commits:" + name, attempt_on(name)}});
        write({.operation = op::commit, .phase = phase::ok});
        write_release(release_result::released);
    } catch (const error& failure) {
        write({.operation = op::commit, .phase = failure.in_doubt() ? phase::unknown : phase::failed});
        write_error(failure);
        const auto result = held.release();
        write_release(failure.in_doubt() ? release_result::unknown : result);  // The commit may have released the lock.
    }
}

// Each name of a multi_lock protects its own register, but accessing the first is enough.
std::optional<std::int64_t> worker::access(bool writes, std::int64_t value) {
    if (turn_->is_permit) return std::nullopt;  // a semaphore protects no register
    if (turn_->shared) return std::nullopt;     // a reader has no fencing token to show
    record requested{.process = ::getpid(), .operation = op::access, .fence = fence_, .writes = writes, .value = value};
    requested.lock = turn_->names.front();
    requested.attempt = attempt_on(requested.lock);
    return resource_.access(requested);
}

void worker::leave(guard& held) {
    if (settings_.pace == pace::dense && below(64) == 0) abandon(held);
    else if (turn_->commits) commit(held);
    else release(held);
}

void worker::abandon(guard& held) {
    write({.operation = op::release, .phase = phase::invoked});
    if (has_bug(injected_bug::removes_the_ttl)) load_.command({"PERSIST", "lock:" + turn_->names.front()});
    held.abandon();
    write({.operation = op::release, .phase = phase::unknown, .why = "abandoned"});
}

void worker::release(guard& held) {
    write({.operation = op::release, .phase = phase::invoked});
    auto result = release_result::released;
    if (has_bug(injected_bug::deletes_the_key)) {
        held.abandon();
        load_.command({"DEL", "lock:" + turn_->names.front()});
    } else {
        result = held.release();
    }
    write_release(result);
}

void worker::write_release(release_result result) const {
    const bool is_done = result == release_result::released || has_bug(injected_bug::hides_the_loss);
    const bool is_unknown = result == release_result::unknown;
    write({.operation = op::release, .phase = is_done ? phase::ok : is_unknown ? phase::unknown : phase::failed});
}

void worker::pause() {
    if (settings_.pace == pace::dense) return sleep_for(microseconds{below(1'500)});
    if (settings_.pace == pace::brief) return sleep_for(microseconds{2'000 + below(6'000)});
    if (settings_.pace == pace::steady) return sleep_for(milliseconds{below(100)});
    constexpr instant round = 250 * per_ms;  // all clients come back at the same time
    const auto next = (now() / round + 1) * round + below(4 * per_ms);
    while (!should_exit && now() < next)
        sleep_for(1ms);
}

}  // namespace tranca::faults_test
