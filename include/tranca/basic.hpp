#pragma once

/// @file
/// Includes the whole basic tier, except for the headers in `tranca/adapters`.

/// @namespace tranca::basic
/// The basic tier, which consists of a thin hiredis connection and seven locks and semaphores from *Redis in Action*.
/// It is header-only C++17, needs only hiredis, and starts no thread except that of a renewing_guard.

#include <tranca/detail/common/require_cxx17.hpp>

#include <tranca/basic/adapter.hpp>
#include <tranca/basic/connection.hpp>
#include <tranca/basic/guard.hpp>
#include <tranca/basic/renewing_guard.hpp>

// Read these in order, because each stage fixes a failure mode of the one before it.
// clang-format off
#include <tranca/basic/naive_lock.hpp>
#include <tranca/basic/timeout_lock.hpp>
#include <tranca/basic/px_lock.hpp>

#include <tranca/basic/clock_semaphore.hpp>
#include <tranca/basic/fair_semaphore.hpp>
#include <tranca/basic/guarded_semaphore.hpp>
#include <tranca/basic/atomic_semaphore.hpp>
// clang-format on
