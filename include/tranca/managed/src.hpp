#pragma once

/// @file
/// The implementation of the client tier, for programs that do not link the compiled library.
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

#include <tranca/detail/locks/acquirable.ipp>
#include <tranca/detail/locks/async.ipp>
#include <tranca/detail/locks/client.ipp>
#include <tranca/detail/locks/elector.ipp>
#include <tranca/detail/locks/events.ipp>
#include <tranca/detail/locks/fenced.ipp>
#include <tranca/detail/locks/lockable.ipp>
#include <tranca/detail/locks/multi_mutex.ipp>
#include <tranca/detail/locks/mutex.ipp>
#include <tranca/detail/locks/quorum_mutex.ipp>
#include <tranca/detail/locks/semaphore.ipp>
#include <tranca/detail/locks/shared_mutex.ipp>
#include <tranca/detail/locks/testing.ipp>
#include <tranca/detail/net/call.ipp>
#include <tranca/detail/net/cluster_discovery.ipp>
#include <tranca/detail/net/connection.ipp>
#include <tranca/detail/net/connector.ipp>
#include <tranca/detail/net/dns_discovery.ipp>
#include <tranca/detail/net/failover_listener.ipp>
#include <tranca/detail/net/pipeline.ipp>
#include <tranca/detail/net/router.ipp>
#include <tranca/detail/net/sentinel_discovery.ipp>
#include <tranca/detail/net/stream.ipp>
#include <tranca/detail/net/subscriber.ipp>
#include <tranca/detail/net/tls.ipp>
#include <tranca/detail/net/transport.ipp>
#include <tranca/detail/protocol/acquisition.ipp>
#include <tranca/detail/protocol/failure.ipp>
#include <tranca/detail/protocol/key.ipp>
#include <tranca/detail/protocol/lease_state.ipp>
#include <tranca/detail/protocol/mutex_protocol.ipp>
#include <tranca/detail/protocol/options.ipp>
#include <tranca/detail/protocol/permit_protocol.ipp>
#include <tranca/detail/protocol/protocol.ipp>
#include <tranca/detail/protocol/quorum_acquisition.ipp>
#include <tranca/detail/protocol/reply.ipp>
#include <tranca/detail/protocol/request.ipp>
#include <tranca/detail/protocol/scripts.ipp>
#include <tranca/detail/protocol/tally.ipp>
#include <tranca/detail/runtime/adoption.ipp>
#include <tranca/detail/runtime/background_requests.ipp>
#include <tranca/detail/runtime/broadcast.ipp>
#include <tranca/detail/runtime/client_state.ipp>
#include <tranca/detail/runtime/driver.ipp>
#include <tranca/detail/runtime/event_dispatcher.ipp>
#include <tranca/detail/runtime/guard.ipp>
#include <tranca/detail/runtime/inspect.ipp>
#include <tranca/detail/runtime/io_loop.ipp>
#include <tranca/detail/runtime/lease.ipp>
#include <tranca/detail/runtime/lease_registry.ipp>
#include <tranca/detail/runtime/local_queue.ipp>
#include <tranca/detail/runtime/lock.ipp>
#include <tranca/detail/runtime/quorum_driver.ipp>
#include <tranca/detail/runtime/quorum_master.ipp>
#include <tranca/detail/runtime/renewal.ipp>
#include <tranca/detail/runtime/renewal_replicator.ipp>
#include <tranca/detail/runtime/replication.ipp>
#include <tranca/detail/runtime/round_trip.ipp>
#include <tranca/detail/runtime/server_check.ipp>
#include <tranca/detail/runtime/thread_leases.ipp>
#include <tranca/detail/runtime/ticket_limiter.ipp>
#include <tranca/detail/runtime/transaction.ipp>
#include <tranca/detail/runtime/wait_context.ipp>
#include <tranca/detail/topology/cluster_policy.ipp>
#include <tranca/detail/topology/endpoint.ipp>
#include <tranca/detail/topology/query.ipp>
#include <tranca/detail/topology/route_table.ipp>
#include <tranca/detail/topology/sentinel_policy.ipp>
#include <tranca/detail/topology/slot_map.ipp>
#include <tranca/detail/util/callback_queue.ipp>
#include <tranca/detail/util/fork_safety.ipp>
#include <tranca/detail/util/lease_clock.ipp>
#include <tranca/detail/util/threads.ipp>

// These come last, so that the macros of system headers affect nothing above.
#include <tranca/detail/system/common.ipp>
#include <tranca/detail/system/linux.ipp>
#include <tranca/detail/system/posix.ipp>
#include <tranca/detail/system/windows.ipp>

#pragma pop_macro("min")
#pragma pop_macro("max")
