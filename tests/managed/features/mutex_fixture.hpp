// The base fixture of the mutex tests provides an empty server, a client that counts events, and the mutex "thing".
//
//     auto held = lock_with(with_ttl(1s)).acquire();
//     const auto other = simulated_process();  // Simulates another process.
//     waiter next{other->lock};
//     ASSERT_TRUE(wait_until_subscribed(1));  // The waiter is now queued on the server.
//     held.release();
//     EXPECT_TRUE(next.granted_within(1s));
#pragma once

#include "managed/support/script_calls.hpp"
#include "support/sleeping_thread.hpp"

namespace tranca::testing {

inline const std::string occupant = std::string(token::size, 'f') + "-another process";

/// The time within which a release must wake a waiter. Without a notification, the waiter would retry after 3 s.
constexpr milliseconds wake_timeout = 1'500ms;

/// Returns options with the given TTL. By default, the lease is renewed every third of it.
[[nodiscard]] inline mutex_options with_ttl(milliseconds ttl, std::optional<milliseconds> renew_every = {}) {
    return {.ttl = ttl, .renew_every = renew_every};
}

[[nodiscard]] inline command_match extend_call() { return script_call(detail::scripts::mutex_extend); }
[[nodiscard]] inline command_match release_call() { return script_call(scripts::mutex_release); }

/// Runs one acquisition on its own thread. The destructor cancels it.
class waiter {
public:
    explicit waiter(const mutex& lock, milliseconds wait = 60s)
        : thread_{[this, lock, wait] {
              failure = thrown_by([&] { held = lock.try_acquire_for(wait, stop.get_token()); });
          }} {}
    ~waiter() { stop.request_stop(); }

    /// Waits until the thread blocks, which means that it has joined the queue. Returns false if it never does.
    [[nodiscard]] bool wait_until_blocked() const { return thread_.wait_until_blocked(); }
    [[nodiscard]] fault stalled() { return thread_.stalled(); }
    [[nodiscard]] bool is_done() const { return thread_.done(); }
    [[nodiscard]] bool done_within(milliseconds limit) const { return thread_.done_within(limit); }
    [[nodiscard]] bool granted_within(milliseconds limit) const {
        const bool is_granted = done_within(limit) && held;
        EXPECT_FALSE(is_done() && failure) << failure->what();
        return is_granted;
    }

    std::stop_source stop;
    guard held;  // `held` and `failure` may be read once is_done() is true.
    std::optional<error> failure;

private:
    sleeping_thread thread_;
};

class mutex_fixture : public redis_fixture {
protected:
    [[nodiscard]] mutex lock_with(const mutex_options& options = {}) const { return mutex{redis, "thing", options}; }

    /// Simulates another process, which has its own client and therefore its own local queue.
    struct other_process {
        other_process(const std::string& url, const mutex_options& options)
            : redis(url, {.on_event = *events}), lock(redis, "thing", options) {}

        std::shared_ptr<counters> events = std::make_shared<counters>();
        client redis;
        mutex lock;
    };
    [[nodiscard]] std::unique_ptr<other_process> simulated_process(const mutex_options& options = {}) const {
        return std::make_unique<other_process>(server.url(), options);
    }

    /// Releases `held` while another thread waits for `to`, and returns that thread's guard.
    [[nodiscard]] static guard release_to_waiter(guard held, const mutex& to) {
        waiter next{to};
        EXPECT_TRUE(next.wait_until_blocked());
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_TRUE(next.granted_within(10s));
        return std::move(next.held);
    }

    [[nodiscard]] bool exists() { return raw.exists(lock_key) == 1; }
    [[nodiscard]] std::int64_t expires_at() { return raw.expires_at(lock_key); }

    /// occupy() and vacate() simulate an acquire and a release by another process.
    void occupy(milliseconds ttl = 60s) { raw.set(lock_key, occupant, ttl); }
    void vacate() {
        raw.checked_command({"EVAL", std::string{scripts::mutex_release.text}, "4", lock_key,
                             helper_key(lock_key, "queue"), helper_key(lock_key, "tickets"), fence_key, occupant});
    }

    /// Waits for `more` further renewals, after which the next one is a full interval away.
    [[nodiscard]] bool renewed(std::uint64_t more = 1) const {
        const auto before = events->count(event::kind::renewed);
        return eventually(10s, [&] { return events->count(event::kind::renewed) >= before + more; });
    }

    std::shared_ptr<counters> events = std::make_shared<counters>();
    client redis{server.url(), {.on_event = *events}};
};

}  // namespace tranca::testing
