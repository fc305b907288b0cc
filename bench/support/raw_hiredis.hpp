#pragma once

// The baselines of the benchmarks, which are minimal but correct locks written in raw hiredis.
//
// Each thread has one blocking connection, and each acquire uses a new owner token. There is no renewal, fencing token,
// timeout or reconnection. A baseline that only one benchmark needs is defined in that benchmark's file.

#include <memory>
#include <string>
#include <string_view>

#include "support/library.hpp"
#include "support/raw_connection.hpp"

namespace tranca::bench {

inline constexpr std::string_view compare_and_delete =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

/// Returns an owner token of 128 random bits in hexadecimal.
[[nodiscard]] std::string random_token();

/// Sleeps for the polling interval, which is 1 ms as in "Redis in Action".
void sleep_before_retry();

/// A lock that acquires with SET NX PX and releases with a Lua check-and-delete. Waiters poll.
class set_nx_lock : public lock {
public:
    set_nx_lock(raw_connection& redis, const std::string& name, const client_settings& settings);

    void acquire() override;
    bool release() override;

protected:
    /// Makes one attempt to acquire the lock with `token_`.
    virtual bool try_acquire();

    raw_connection& redis_;
    std::string key_;
    std::string ttl_;
    std::string token_;

private:
    std::string release_script_;
};

/// A variant of set_nx_lock whose waiters block on a list instead of polling. Each release pushes to that list.
class wake_list_lock final : public lock {
public:
    wake_list_lock(raw_connection& redis, const std::string& name, const client_settings& settings);

    void acquire() override;
    bool release() override;
    bool increment(const std::string& key) override;

private:
    raw_connection& redis_;
    std::string key_;
    std::string wake_list_;
    std::string ttl_;
    std::string release_script_;
    std::string token_;
};

/// Wraps a baseline as the library "raw_hiredis". `Lock` needs the same constructor parameters as set_nx_lock.
template <class Lock>
library raw_hiredis() {
    const auto make_client = [](const client_settings& settings) -> lock_factory {
        return [settings, redis = std::make_shared<raw_connection>(settings.servers.front())](const std::string& name) {
            return std::make_unique<Lock>(*redis, name, settings);
        };
    };
    return {.name = "raw_hiredis", .make_client = make_client, .thread_safe = false};
}

}  // namespace tranca::bench
