#pragma once

// The interface between a workload and a lock library, implemented for tranca, the baselines and redis-plus-plus.

#include <chrono>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/options.hpp>

namespace tranca::bench {

/// A lock or a semaphore, used by one thread.
class lock {
public:
    virtual ~lock() = default;

    /// Blocks until the lock is acquired.
    virtual void acquire() = 0;

    /// Blocks until the lock is acquired for reading, which only a read-write lock lets several threads do at once.
    virtual void acquire_shared() { acquire(); }

    /// Releases the lock, and returns false if its lease had already expired.
    virtual bool release() = 0;

    /// Acquires the lock, increments a counter with GET and SET, and releases the lock, in as few round trips as the
    /// library allows. Returns false if the lease had already expired. Only pattern::updates needs this.
    virtual bool increment(const std::string& /*key*/) { throw std::logic_error("this lock cannot update data"); }
};

/// Returns the decimal number that follows `number`.
inline std::string successor(std::string_view number) { return std::to_string(std::stoll(std::string{number}) + 1); }

struct client_settings {
    std::vector<connection_options> servers;
    milliseconds lease;  ///< The TTL. Libraries with automatic renewal renew three times per TTL.
    int threads;         ///< The number of threads that share the client.
};

/// One client of a library, which creates locks by name and must outlive them.
using lock_factory = std::function<std::unique_ptr<lock>(const std::string& name)>;

struct library {
    std::string name;
    std::function<lock_factory(const client_settings&)> make_client;
    bool thread_safe = true;  ///< If false, each thread gets its own client regardless of workload::clients.
};

}  // namespace tranca::bench
