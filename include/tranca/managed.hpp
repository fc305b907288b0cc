#pragma once

/// @file
/// Includes the client tier, except for the optional asio.hpp, opentelemetry.hpp and testing.hpp. The basic tier is in
/// basic.hpp.

#include <tranca/acquirable.hpp>
#include <tranca/async.hpp>
#include <tranca/client.hpp>
#include <tranca/elector.hpp>
#include <tranca/endpoint.hpp>
#include <tranca/error.hpp>
#include <tranca/events.hpp>
#include <tranca/fenced.hpp>
#include <tranca/guard.hpp>
#include <tranca/inspect.hpp>
#include <tranca/lockable.hpp>
#include <tranca/multi_mutex.hpp>
#include <tranca/mutex.hpp>
#include <tranca/quorum_mutex.hpp>
#include <tranca/recursive_mutex.hpp>
#include <tranca/semaphore.hpp>
#include <tranca/shared_mutex.hpp>
#include <tranca/version.hpp>
#include <tranca/with.hpp>
