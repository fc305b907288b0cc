#pragma once

/// @file
/// Includes the connection, the guards, and all locks and semaphores. They need only C++17 and hiredis, and start no
/// thread except for a renewing_guard, a lockable, a quorum, or a DNS lookup with a timeout (see docs/limits.md).
///
/// The headers in `tranca/adapters` and fmt.hpp are separate.

#include <tranca/detail/util/require_cxx17.hpp>

#include <tranca/adapter.hpp>
#include <tranca/connection.hpp>
#include <tranca/event.hpp>
#include <tranca/guard.hpp>
#include <tranca/lockable.hpp>
#include <tranca/renewing_guard.hpp>

// clang-format off
// Read these locks in order, because each fixes a failure mode of the one before it.
#include <tranca/locks/naive_lock.hpp>
#include <tranca/locks/timeout_lock.hpp>
#include <tranca/locks/px_lock.hpp>
#include <tranca/locks/fenced_lock.hpp>
#include <tranca/locks/multi_lock.hpp>

// These locks meet other needs: FIFO order, shared readers, and several masters.
#include <tranca/locks/fifo_lock.hpp>
#include <tranca/locks/read_write_lock.hpp>
#include <tranca/locks/redlock.hpp>

// Each of these semaphores fixes a failure mode of the one before it.
#include <tranca/semaphores/clock_semaphore.hpp>
#include <tranca/semaphores/fair_semaphore.hpp>
#include <tranca/semaphores/guarded_semaphore.hpp>
#include <tranca/semaphores/atomic_semaphore.hpp>
// clang-format on
