#pragma once

// What a workload needs from a lock library. tranca, the hand-written locks and redis-plus-plus implement it.

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <tranca/endpoint.hpp>

namespace tranca::bench {

/// A lock or a semaphore, used by one thread.
class lock {
public:
    virtual ~lock() = default;

    /// Waits for as long as it takes.
    virtual void acquire() = 0;

    /// False: the lease had ended before.
    virtual bool release() = 0;
};

struct client_settings {
    std::vector<endpoint> servers;
    milliseconds lease;  ///< A library that renews does so three times per lease.
    int limit;           ///< The permits of a semaphore.
    int threads;         ///< How many share the client.
};

/// One client of a library. It makes a lock for each name, and outlives its locks.
using lock_factory = std::function<std::unique_ptr<lock>(const std::string& name)>;

struct library {
    std::string name;
    std::function<lock_factory(const client_settings&)> make_client;
    bool thread_safe = true;  ///< False: each thread gets a client of its own, whatever the workload says.
};

}  // namespace tranca::bench
