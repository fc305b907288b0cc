// mutex_fixture: an empty server, a client that counts events, and the mutex "thing".
//
//     auto held = lock_with(lasting(1s)).acquire();
//     const auto other = another();                     // as another process would have it
//     waiter next{other->lock};
//     ASSERT_TRUE(asleep(1));                           // on the server
//     held.release();
//     EXPECT_TRUE(next.granted_within(1s));
#pragma once

#include "support/script_calls.hpp"
#include "support/sleeping_thread.hpp"

namespace tranca::testing {

inline const std::string occupant = std::string(token::size, 'f') + "-another process";

/// How soon a waiter is granted the lock that a release passes on: it would ask again by itself after 3 s.
constexpr milliseconds woken = 1'500ms;

/// `renew_every`: nullopt for a third of the TTL.
[[nodiscard]] inline mutex_options lasting(milliseconds ttl, std::optional<milliseconds> renew_every = {}) {
    return {.lease = {.ttl = ttl, .renew_every = renew_every}};
}

[[nodiscard]] inline command_match extension() { return calling(detail::scripts::mutex_extend); }
[[nodiscard]] inline command_match release() { return calling(scripts::mutex_release); }

/// One acquisition on a thread of its own; stopped at the end of its scope.
class waiter {
public:
    explicit waiter(const mutex& lock, milliseconds wait = 60s)
        : thread_{[this, lock, wait] {
              failure = thrown_by([&] { held = lock.try_acquire_for(wait, stop.get_token()); });
          }} {}
    ~waiter() { stop.request_stop(); }

    /// Does it sleep in the local queue? There is nothing else it could wait for.
    [[nodiscard]] bool is_queued() const { return thread_.sleeps(); }
    [[nodiscard]] fault stalled() { return thread_.stalled(); }
    [[nodiscard]] bool is_done() const { return thread_.done(); }
    [[nodiscard]] bool done_within(milliseconds limit) const { return thread_.done_within(limit); }
    [[nodiscard]] bool granted_within(milliseconds limit) const {
        const bool is_granted = done_within(limit) && held;
        EXPECT_FALSE(is_done() && failure) << failure->what();
        return is_granted;
    }

    std::stop_source stop;
    guard held;  // this and the following once it is done
    std::optional<error> failure;

private:
    sleeping_thread thread_;
};

class mutex_fixture : public redis_fixture {
protected:
    [[nodiscard]] mutex lock_with(const mutex_options& options = {}) const { return mutex{redis, "thing", options}; }

    /// Another process: a client, and so a queue, of its own.
    struct other_process {
        other_process(const std::string& url, const mutex_options& options)
            : redis(url, {.on_event = *events}), lock(redis, "thing", options) {}

        std::shared_ptr<counters> events = std::make_shared<counters>();
        client redis;
        mutex lock;
    };
    [[nodiscard]] std::unique_ptr<other_process> another(const mutex_options& options = {}) const {
        return std::make_unique<other_process>(server.url(), options);
    }

    /// What the next thread of this process is given.
    [[nodiscard]] static guard passed_on(guard held, const mutex& to) {
        waiter next{to};
        EXPECT_TRUE(next.is_queued());
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_TRUE(next.granted_within(10s));
        return std::move(next.held);
    }

    [[nodiscard]] bool exists() { return raw.exists(lock_key) == 1; }
    [[nodiscard]] std::int64_t expires_at() { return raw.expires_at(lock_key); }

    /// What the acquire and the release of another process do.
    void occupy(milliseconds ttl = 60s) { raw.set(lock_key, occupant, ttl); }
    void vacate() {
        raw.must({"EVAL", std::string{scripts::mutex_release.text}, "4", lock_key, helper_key(lock_key, "queue"),
                  helper_key(lock_key, "tickets"), fence_key, occupant});
    }

    /// Until so many leases more were renewed: the next renewal is a whole period away.
    [[nodiscard]] bool renewed(std::uint64_t more = 1) const {
        const auto before = events->count(event::kind::renewed);
        return eventually(10s, [&] { return events->count(event::kind::renewed) >= before + more; });
    }

    std::shared_ptr<counters> events = std::make_shared<counters>();
    client redis{server.url(), {.on_event = *events}};
};

}  // namespace tranca::testing
