// The base fixture of the tests that run for every primitive with a FIFO queue. Each is configured to admit one holder.
//
//     auto held = hold();
//     waiting_client next{server.url(), GetParam()};
//     ASSERT_TRUE(wait_until_subscribed(1));
//     held.release();
//     EXPECT_TRUE(next.is_granted_within(wake_timeout));
#pragma once

namespace tranca::testing {

/// A timeout shorter than a waiter's 3 s retry interval, so that a periodic retry cannot hide a missing notification.
inline constexpr milliseconds wake_timeout{2'000};

/// A waiter with this TTL retries every second.
inline constexpr milliseconds brief_ttl{3'000};

struct queued_primitive {
    std::string title;
    std::string key;
    std::string role_prefix;  // Precedes "queue" and "tickets" in the names of the helper keys.
    std::function<acquirable(const client&, const lease_options&)> make;

    [[nodiscard]] std::string queue_key() const { return helper_key(key, role_prefix + "queue"); }
    [[nodiscard]] std::string tickets_key() const { return helper_key(key, role_prefix + "tickets"); }
    [[nodiscard]] bool is_string() const { return role_prefix.empty(); }

    friend std::ostream& operator<<(std::ostream& out, const queued_primitive& shown) { return out << shown.title; }
};

[[nodiscard]] inline std::vector<queued_primitive> queued_primitives() {
    using lease = const lease_options&;
    std::vector<queued_primitive> primitives{
        {"Mutex", "lock:thing", "",
         [](const client& redis, lease times) { return mutex(redis, "thing", {LEASE_FIELDS(times)}); }},
        {"FairMutex", "lock:thing", "",
         [](const client& redis, lease times) {
             return mutex(redis, "thing", {LEASE_FIELDS(times), .fairness = fairness::strict});
         }},
        {"Semaphore", "semaphore:thing", "permit-",
         [](const client& redis, lease times) { return semaphore(redis, "thing", 1, {LEASE_FIELDS(times)}); }},
        {"NumberedSemaphore", "semaphore:thing", "permit-",
         [](const client& redis, lease times) {
             return semaphore(redis, "thing", 3, {LEASE_FIELDS(times), .numbered = true}).weighted(2);
         }},
        {"SharedMutex", "lock:thing", "permit-",
         [](const client& redis, lease times) { return shared_mutex(redis, "thing", {LEASE_FIELDS(times)}); }},
        {"MultiMutex", "lock:thing", "",
         [](const client& redis, lease times) {
             return multi_mutex(redis, {"thing", "thing2"}, {LEASE_FIELDS(times)});
         }},
        // This quorum has a single master. features/quorum_waiting_test.cpp covers waiting with several.
        {"QuorumMutex", "lock:thing", "",
         [](const client& redis, lease times) {
             return quorum_mutex({redis}, "thing", {LEASE_FIELDS(times), .time_limit = 1s});
         }},
    };
    // The default run omits primitives whose script is already covered by another.
    if (!wants_all_primitives())
        std::erase_if(primitives, [](const queued_primitive& primitive) {
            return primitive.title == "FairMutex" || primitive.title == "NumberedSemaphore" ||
                   primitive.title == "SharedMutex";
        });
    return primitives;
}

/// Simulates another process that waits for a lock, using its own client and thread. The destructor cancels the wait.
class waiting_client {
public:
    waiting_client(const std::string& url, const std::function<acquirable(const client&)>& make)
        : redis_(url), lock_(make(redis_)) {
        wait_again();
    }
    waiting_client(const std::string& url, const queued_primitive& primitive, milliseconds ttl = 10s)
        : waiting_client(url, [&](const client& redis) { return primitive.make(redis, {.ttl = ttl}); }) {}
    ~waiting_client() { give_up(); }

    void give_up() { stop_.request_stop(); }

    /// Releases the lock if it is held, and starts a new wait.
    void wait_again() {
        held = {};
        result_ = std::async(std::launch::async, [this] { return lock_.try_acquire_for(60s, stop_.get_token()); });
    }

    [[nodiscard]] bool is_granted_within(milliseconds limit) {
        if (result_.valid() && result_.wait_for(limit) == std::future_status::ready) held = result_.get();
        return static_cast<bool>(held);
    }

    [[nodiscard]] const acquirable& lock() const { return lock_; }

private:
    client redis_;
    acquirable lock_;
    std::stop_source stop_;
    std::future<guard> result_;

public:
    guard held;  ///< Set by is_granted_within().
};

class queue_fixture : public redis_fixture, public ::testing::WithParamInterface<queued_primitive> {
protected:
    struct first_ticket {
        std::string token, stamp, channel;
    };

    [[nodiscard]] acquirable make(milliseconds ttl = 60s) const { return primitive.make(redis, {.ttl = ttl}); }
    [[nodiscard]] guard hold() const { return make().acquire(); }

    /// Reads the ticket at the front of the queue, which must belong to a subscribed waiter.
    [[nodiscard]] first_ticket read_first_ticket() {
        const auto owner = raw.checked_command({"ZRANGE", primitive.queue_key(), "0", "0"})[0].text;
        std::istringstream fields{raw.checked_command({"HGET", primitive.tickets_key(), owner}).text};
        first_ticket result{owner.substr(0, token::size), {}, {}};
        std::string expiry, fence_ttl;
        fields >> expiry >> result.stamp >> fence_ttl >> result.channel;
        return result;
    }

    [[nodiscard]] bool first_waiter_retries() {
        const auto before = read_first_ticket().stamp;
        return eventually(generous_timeout, [&] { return read_first_ticket().stamp != before; });
    }

    /// Starts a process that waits for the lock and holds it until it is killed.
    [[nodiscard]] child_process waiting_process(milliseconds ttl = 10s) {
        return child_process{[this, ttl] {
            const client own{server.url()};
            const auto held = primitive.make(own, {.ttl = ttl}).acquire();
            std::this_thread::sleep_for(60s);
        }};
    }

    [[nodiscard]] bool has_subscribers(std::size_t count) {
        return eventually(generous_timeout, [&] {
            return raw.checked_command({"PUBSUB", "CHANNELS"}).size() == count;
        });
    }

    const queued_primitive& primitive{GetParam()};
    client redis{server.url()};
};

#define INSTANTIATE_FOR_QUEUED(suite)                                           \
    class suite : public queue_fixture {};                                      \
    INSTANTIATE_TEST_SUITE_P(, suite, ::testing::ValuesIn(queued_primitives()), \
                             [](const auto& shown) { return shown.param.title; })

}  // namespace tranca::testing
