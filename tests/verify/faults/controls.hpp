// Scripts for the controls, which are the scenarios that must produce a violation.
//
// A script drives its clients from a single thread, so the order of operations and faults does not depend on timing.
// The clients record their history with the same code as in the randomized scenarios.
#pragma once

#include <string>

#include "verify/faults/environment.hpp"

namespace tranca::faults_test::controls {

/// Injects a fault that destroys a held lock. The old and the new holder then both increment the register.
void lose_held_lock(test_environment& env, const std::string& fault);

/// Some time after a manual failover, a client that knew the old master and a new client both request the lock.
void acquire_after_failover(test_environment& env);

/// Acquires a lock that is never replicated, which the new master then grants to another client.
void acquire_before_failover(test_environment& env);

/// Lets a lease expire, and releases it only after another client has acquired the lock.
void outlive_lease(test_environment& env);

/// Acquires and releases the lock twice, the second time without waiting.
void acquire_twice(test_environment& env);

/// Acquires the lock and never releases it.
void abandon_lock(test_environment& env);

/// Requests a permit that is already taken, from a client whose clock is behind the holder's.
void acquire_with_slow_clock(test_environment& env);

}  // namespace tranca::faults_test::controls
