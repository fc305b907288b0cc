#pragma once

/// @file
/// Includes the whole basic tier, except for the headers in `tranca/adapters`.

/// @namespace tranca::basic
/// The basic tier, which consists of a thin hiredis connection and seven locks and semaphores from *Redis in Action*.
/// It is header-only C++17, needs only hiredis, and starts no thread except that of a renewing_guard.

#include <tranca/detail/util/require_cxx17.hpp>

#include <tranca/adapter.hpp>
#include <tranca/connection.hpp>
#include <tranca/guard.hpp>
#include <tranca/renewing_guard.hpp>

// Read these in order, because each stage fixes a failure mode of the one before it.
// clang-format off
#include <tranca/locks/naive_lock.hpp>
#include <tranca/locks/timeout_lock.hpp>
#include <tranca/locks/px_lock.hpp>

#include <tranca/semaphores/clock_semaphore.hpp>
#include <tranca/semaphores/fair_semaphore.hpp>
#include <tranca/semaphores/guarded_semaphore.hpp>
#include <tranca/semaphores/atomic_semaphore.hpp>
// clang-format on
