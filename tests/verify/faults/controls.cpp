#include "verify/faults/controls.hpp"

#include <stdexcept>
#include <thread>

#include "support/deadline.hpp"
#include "verify/faults/worker.hpp"

namespace tranca::faults_test::controls {

namespace {

using namespace std::chrono_literals;

// A worker with its own connections. Only client 0 has the scenario's injected bug.
struct scripted_client {
    scripted_client(test_environment& env, std::size_t number) : settings{env.next_client_settings(number)} {
        if (number != 0) settings.bug = injected_bug::none;
    }

    guard acquire() { return acquire(settings.ttl); }
    guard acquire(milliseconds ttl) {
        auto held = steps.acquire(load.exclusive_turn(ttl), settings.wait);
        if (held.empty())
            throw std::runtime_error{"client " + std::to_string(settings.client) + " did not acquire the lock"};
        return held;
    }

    void try_acquire_and_release() {
        auto held = steps.acquire(load.exclusive_turn(settings.ttl), 0ms);
        if (!held.empty()) steps.release(held);
    }

    std::int64_t read() { return steps.access(false, 0).value_or(0); }
    void write(std::int64_t value) { steps.access(true, value); }

    workload_settings settings;
    workload load{settings};
    worker steps{settings, load, settings.client};
};

// A redlock is granted by a majority, so its other claims could otherwise arrive after a fault.
void wait_for_lock_on_all_masters(test_environment& env) {
    for (auto* const master : env.masters()) {
        const bool has_lock = testing::eventually(30s, [&] { return master->raw().pttl("lock:thing") >= 0; });
        if (!has_lock) throw std::runtime_error{"the lock did not reach every master"};
    }
}

}  // namespace

void lose_held_lock(test_environment& env, const std::string& fault) {
    scripted_client first{env, 0};
    auto stale = first.acquire();
    const auto first_value = first.read();
    wait_for_lock_on_all_masters(env);

    std::this_thread::sleep_for(2ms);  // after data loss, tokens increase only if the server's clock has advanced
    env.inject(fault);

    scripted_client second{env, 1};
    auto held = second.acquire();
    const auto second_value = second.read();
    first.steps.check_guard(stale);

    // The writes arrive in token order, so only a register that also checks the token on reads can reject the first
    // one.
    first.write(first_value + 1);
    second.write(second_value + 1);
    first.steps.release(stale);
    second.steps.release(held);
}

void acquire_after_failover(test_environment& env) {
    scripted_client first{env, 0};
    first.try_acquire_and_release();
    env.sentinels().wait_in_sync();

    env.proxy().black_hole_from(testing::sentinel_set::own_address);  // so that the old master is never demoted
    env.inject("fail_over_manually");
    std::this_thread::sleep_for(500ms);  // longer than rules::stale_route

    auto held = first.acquire();
    scripted_client second{env, 1};
    second.try_acquire_and_release();
    first.steps.release(held);
}

void acquire_before_failover(test_environment& env) {
    scripted_client first{env, 0};
    env.proxy().black_hole_from(testing::sentinel_set::own_address);  // stops replication
    auto lost = first.acquire();

    env.inject("fail_over_manually");
    std::this_thread::sleep_for(500ms);  // longer than rules::stale_route

    scripted_client second{env, 1};
    second.try_acquire_and_release();
    first.steps.release(lost);
}

void outlive_lease(test_environment& env) {
    scripted_client first{env, 0}, second{env, 1};
    auto expired = first.acquire(1s);
    auto held = second.acquire();
    first.steps.release(expired);
    first.try_acquire_and_release();  // succeeds only if the late release removed the second client's lock
    second.steps.release(held);
}

void acquire_twice(test_environment& env) {
    scripted_client only{env, 0};
    auto held = only.acquire();
    only.steps.release(held);
    only.try_acquire_and_release();
}

void abandon_lock(test_environment& env) {
    scripted_client only{env, 0};
    auto held = only.acquire();
    only.steps.abandon(held);
    // Skip to the end of the TTL, if there is one.
    if (env.server().raw().pttl("lock:thing") >= 0) env.inject("delete_locks");
}

void acquire_with_slow_clock(test_environment& env) {
    scripted_client first{env, 0}, second{env, 1};
    auto held = first.acquire();
    auto excess = second.acquire();
    first.steps.release(held);
    second.steps.release(excess);
}

}  // namespace tranca::faults_test::controls
