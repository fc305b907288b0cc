#pragma once

/// @file
/// The implementation of the managed locks, for programs that do not link the compiled library.
///
/// Include this header in exactly one source file, and link hiredis and fmt:
///
/// @verbatim
/// c++ -std=c++20 program.cpp -lhiredis -lfmt -pthread
/// @endverbatim
///
/// For TLS, define `TRANCA_WITH_TLS=1` first, and also link ssl and crypto. On Windows, also link bcrypt and ws2_32,
/// and either include this header before `windows.h` or define `WIN32_LEAN_AND_MEAN`, because it includes `winsock2.h`.
///
/// The CMake library target compiles the same files separately.

// <windows.h> may have defined these.
#pragma push_macro("min")
#pragma push_macro("max")
#undef min
#undef max

#include <tranca/managed/detail/locks/acquirable.ipp>
#include <tranca/managed/detail/locks/async.ipp>
#include <tranca/managed/detail/locks/client.ipp>
#include <tranca/managed/detail/locks/elector.ipp>
#include <tranca/managed/detail/locks/events.ipp>
#include <tranca/managed/detail/locks/fenced.ipp>
#include <tranca/managed/detail/locks/lockable.ipp>
#include <tranca/managed/detail/locks/multi_mutex.ipp>
#include <tranca/managed/detail/locks/mutex.ipp>
#include <tranca/managed/detail/locks/quorum_mutex.ipp>
#include <tranca/managed/detail/locks/semaphore.ipp>
#include <tranca/managed/detail/locks/shared_mutex.ipp>
#include <tranca/managed/detail/locks/testing.ipp>
#include <tranca/managed/detail/net/call.ipp>
#include <tranca/managed/detail/net/cluster_discovery.ipp>
#include <tranca/managed/detail/net/connection.ipp>
#include <tranca/managed/detail/net/connector.ipp>
#include <tranca/managed/detail/net/dns_discovery.ipp>
#include <tranca/managed/detail/net/failover_listener.ipp>
#include <tranca/managed/detail/net/pipeline.ipp>
#include <tranca/managed/detail/net/router.ipp>
#include <tranca/managed/detail/net/sentinel_discovery.ipp>
#include <tranca/managed/detail/net/stream.ipp>
#include <tranca/managed/detail/net/subscriber.ipp>
#include <tranca/managed/detail/net/tls.ipp>
#include <tranca/managed/detail/net/transport.ipp>
#include <tranca/managed/detail/protocol/acquisition.ipp>
#include <tranca/managed/detail/protocol/failure.ipp>
#include <tranca/managed/detail/protocol/key.ipp>
#include <tranca/managed/detail/protocol/lease_state.ipp>
#include <tranca/managed/detail/protocol/mutex_protocol.ipp>
#include <tranca/managed/detail/protocol/options.ipp>
#include <tranca/managed/detail/protocol/permit_protocol.ipp>
#include <tranca/managed/detail/protocol/protocol.ipp>
#include <tranca/managed/detail/protocol/quorum_acquisition.ipp>
#include <tranca/managed/detail/protocol/reply.ipp>
#include <tranca/managed/detail/protocol/request.ipp>
#include <tranca/managed/detail/protocol/scripts.ipp>
#include <tranca/managed/detail/protocol/tally.ipp>
#include <tranca/managed/detail/runtime/adoption.ipp>
#include <tranca/managed/detail/runtime/background_requests.ipp>
#include <tranca/managed/detail/runtime/broadcast.ipp>
#include <tranca/managed/detail/runtime/client_state.ipp>
#include <tranca/managed/detail/runtime/driver.ipp>
#include <tranca/managed/detail/runtime/event_dispatcher.ipp>
#include <tranca/managed/detail/runtime/guard.ipp>
#include <tranca/managed/detail/runtime/inspect.ipp>
#include <tranca/managed/detail/runtime/io_loop.ipp>
#include <tranca/managed/detail/runtime/lease.ipp>
#include <tranca/managed/detail/runtime/lease_registry.ipp>
#include <tranca/managed/detail/runtime/local_queue.ipp>
#include <tranca/managed/detail/runtime/lock.ipp>
#include <tranca/managed/detail/runtime/quorum_driver.ipp>
#include <tranca/managed/detail/runtime/quorum_master.ipp>
#include <tranca/managed/detail/runtime/renewal.ipp>
#include <tranca/managed/detail/runtime/renewal_replicator.ipp>
#include <tranca/managed/detail/runtime/replication.ipp>
#include <tranca/managed/detail/runtime/round_trip.ipp>
#include <tranca/managed/detail/runtime/server_check.ipp>
#include <tranca/managed/detail/runtime/thread_leases.ipp>
#include <tranca/managed/detail/runtime/ticket_limiter.ipp>
#include <tranca/managed/detail/runtime/transaction.ipp>
#include <tranca/managed/detail/runtime/wait_context.ipp>
#include <tranca/managed/detail/topology/cluster_policy.ipp>
#include <tranca/managed/detail/topology/endpoint.ipp>
#include <tranca/managed/detail/topology/query.ipp>
#include <tranca/managed/detail/topology/route_table.ipp>
#include <tranca/managed/detail/topology/sentinel_policy.ipp>
#include <tranca/managed/detail/topology/slot_map.ipp>
#include <tranca/managed/detail/util/callback_queue.ipp>
#include <tranca/managed/detail/util/fork_safety.ipp>
#include <tranca/managed/detail/util/lease_clock.ipp>
#include <tranca/managed/detail/util/threads.ipp>

// These come last, so that the macros of system headers affect nothing above.
#include <tranca/managed/detail/system/common.ipp>
#include <tranca/managed/detail/system/linux.ipp>
#include <tranca/managed/detail/system/posix.ipp>
#include <tranca/managed/detail/system/windows.ipp>

#pragma pop_macro("min")
#pragma pop_macro("max")
