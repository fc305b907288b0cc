#pragma once

/// @file
/// Includes the managed locks, except for the optional asio.hpp, opentelemetry.hpp and testing.hpp.

/// @namespace tranca::managed
/// Optional locks whose connections, renewal and queues are managed by a background thread. They need C++20 and fmt.

#include <tranca/managed/detail/config.hpp>

#include <tranca/error.hpp>
#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/async.hpp>
#include <tranca/managed/client.hpp>
#include <tranca/managed/elector.hpp>
#include <tranca/managed/endpoint.hpp>
#include <tranca/managed/events.hpp>
#include <tranca/managed/fenced.hpp>
#include <tranca/managed/guard.hpp>
#include <tranca/managed/inspect.hpp>
#include <tranca/managed/lockable.hpp>
#include <tranca/managed/multi_mutex.hpp>
#include <tranca/managed/mutex.hpp>
#include <tranca/managed/quorum_mutex.hpp>
#include <tranca/managed/recursive_mutex.hpp>
#include <tranca/managed/semaphore.hpp>
#include <tranca/managed/shared_mutex.hpp>
#include <tranca/managed/with.hpp>
#include <tranca/version.hpp>
