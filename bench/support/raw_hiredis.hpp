#pragma once

// The baselines of all ratios: locks as a careful programmer writes them with hiredis alone.
//
// Each thread has one blocking connection, and each acquire a new owner token. They have no renewal, fencing tokens,
// timeouts or reconnection. A baseline that only one benchmark needs is in the file of that benchmark.

#include <memory>
#include <string>
#include <string_view>

#include "support/library.hpp"
#include "support/raw_connection.hpp"

namespace tranca::bench {

inline constexpr std::string_view compare_and_delete =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

/// 128 random bits in hexadecimal.
[[nodiscard]] std::string random_token();

/// The time between the attempts of a waiter that polls: 1 ms, as in the book.
void sleep_before_retry();

/// SET NX PX, and a script that compares and deletes. A waiter polls.
class set_nx_lock : public lock {
public:
    set_nx_lock(raw_connection& redis, const std::string& name, const client_settings& settings);

    void acquire() override;
    bool release() override;

protected:
    /// One attempt with `token_`.
    virtual bool try_acquire();

    raw_connection& redis_;
    std::string key_;
    std::string ttl_;
    std::string token_;

private:
    std::string release_script_;
};

/// The same lock without polling: a waiter blocks on a list, and a release pushes to that list.
class wake_list_lock final : public lock {
public:
    wake_list_lock(raw_connection& redis, const std::string& name, const client_settings& settings);

    void acquire() override;
    bool release() override;

private:
    raw_connection& redis_;
    std::string key_;
    std::string wake_list_;
    std::string ttl_;
    std::string release_script_;
    std::string token_;
};

/// A semaphore: one script expires, counts and inserts holders in a sorted set. A waiter polls.
class script_semaphore final : public lock {
public:
    script_semaphore(raw_connection& redis, const std::string& name, const client_settings& settings);

    void acquire() override;
    bool release() override;

private:
    raw_connection& redis_;
    std::string key_;
    std::string limit_;
    std::string ttl_;
    std::string acquire_script_;
    std::string token_;
};

/// The library "raw_hiredis" for a lock with a constructor like those above.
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
