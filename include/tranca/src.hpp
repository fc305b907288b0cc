#pragma once

// The compiled half of the library, for programs that do not link it: include this in one source file, link hiredis and fmt.
//
//     #include <tranca/src.hpp>                                      // once
//     c++ -std=c++20 program.cpp -lhiredis -lfmt -pthread
//
// For rediss:// define TRANCA_WITH_TLS=1 before it, and link ssl and crypto as well.
// The library target of CMake compiles the same files, one by one.

#include <tranca/impl/acquirable.ipp>
#include <tranca/impl/acquisition.ipp>
#include <tranca/impl/async.ipp>
#include <tranca/impl/channel.ipp>
#include <tranca/impl/client.ipp>
#include <tranca/impl/connection.ipp>
#include <tranca/impl/connection_pool.ipp>
#include <tranca/impl/driver.ipp>
#include <tranca/impl/elector.ipp>
#include <tranca/impl/endpoint.ipp>
#include <tranca/impl/error.ipp>
#include <tranca/impl/events.ipp>
#include <tranca/impl/inspect.ipp>
#include <tranca/impl/io_loop.ipp>
#include <tranca/impl/key.ipp>
#include <tranca/impl/ladder.ipp>
#include <tranca/impl/lease.ipp>
#include <tranca/impl/local_queue.ipp>
#include <tranca/impl/lock.ipp>
#include <tranca/impl/multi_mutex.ipp>
#include <tranca/impl/mutex.ipp>
#include <tranca/impl/operation.ipp>
#include <tranca/impl/options.ipp>
#include <tranca/impl/process.ipp>
#include <tranca/impl/quorum_mutex.ipp>
#include <tranca/impl/renewal.ipp>
#include <tranca/impl/reply.ipp>
#include <tranca/impl/request.ipp>
#include <tranca/impl/router.ipp>
#include <tranca/impl/semaphore.ipp>
#include <tranca/impl/shared_mutex.ipp>
#include <tranca/impl/slot_map.ipp>
#include <tranca/impl/stream.ipp>
#include <tranca/impl/testing.ipp>
#include <tranca/impl/tls.ipp>
