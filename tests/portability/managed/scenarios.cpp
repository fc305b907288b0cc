// The scenarios of the managed locks.
#ifdef _WIN32
#include <winsock2.h>
#else
#include <poll.h>
#endif

#include <cstdlib>
#include <future>

#include <tranca/managed.hpp>

#include "../scenario.hpp"

namespace portability {

namespace {

using tranca::managed::client;
using tranca::managed::guard;
using tranca::managed::mutex;

bool is_held(const guard& held) { return static_cast<bool>(held); }

bool is_taken(client& redis) { return redis.command("EXISTS", "lock:thing").integer() == 1; }

bool has_waiter(client& redis) { return redis.command("KEYS", "*thing*queue").size() == 1; }

// Once a waiter has subscribed, its ticket ends with the name of its channel.
bool has_subscribed_waiter(client& redis) {
    const auto channels = redis.command("PUBSUB", "CHANNELS");
    const auto keys = redis.command("KEYS", "*thing*tickets");
    if (channels.size() != 1 || keys.size() != 1) return false;
    const auto tickets = redis.command("HVALS", keys[0].text());
    return tickets.size() == 1 && tickets[0].text().ends_with(channels[0].text());
}

bool is_readable(int descriptor, std::chrono::milliseconds limit) {
#ifdef _WIN32
    WSAPOLLFD entry{static_cast<SOCKET>(descriptor), POLLRDNORM, 0};
    return ::WSAPoll(&entry, 1, static_cast<int>(limit.count())) == 1;
#else
    pollfd entry{descriptor, POLLIN, 0};
    return ::poll(&entry, 1, static_cast<int>(limit.count())) == 1;
#endif
}

std::future<guard> wait_in_thread(const client& redis, std::stop_token stop = {}) {
    return std::async(std::launch::async, [lock = mutex{redis, "thing", {long_ttl}}, stop] {
        return lock.try_acquire_for(generous_timeout, stop);
    });
}

// Two processes run this scenario until the lock has passed between them 100 times.
void exclusion() {
    client redis{url};
    const mutex lock{redis, "thing", {long_ttl}};
    const auto own_number = std::to_string(redis.command("INCR", "processes").integer());
    const auto deadline = steady::now() + 2 * generous_timeout;
    for (std::int64_t changes = 0; changes < 100;) {
        REQUIRE(steady::now() < deadline);
        const guard held = lock.acquire();
        REQUIRE(redis.command("INCR", "inside").integer() == 1);
        const auto last_fence = redis.command("GETSET", "fence", std::to_string(held.fence().value()));
        REQUIRE(last_fence.is_nil() || std::stoull(std::string{last_fence.text()}) < held.fence());
        const auto last_holder = redis.command("GETSET", "holder", own_number);
        const bool has_changed = !last_holder.is_nil() && last_holder.text() != own_number;
        changes = redis.command("INCRBY", "changes", has_changed ? 1 : 0).integer();
        REQUIRE(redis.command("DECR", "inside").integer() == 0);
    }
}

void notification() {
    client redis{url}, other{url};
    guard held = mutex{redis, "thing", {long_ttl}}.acquire();
    auto waiter = wait_in_thread(other);
    REQUIRE(eventually([&] { return has_subscribed_waiter(redis); }));
    REQUIRE(waiter.wait_for(0ms) == std::future_status::timeout);
    held.release();
    REQUIRE(waiter.wait_for(1'500ms) == std::future_status::ready);
    REQUIRE(is_held(waiter.get()));
    REQUIRE(redis.command("INFO", "commandstats").text().find("cmdstat_publish") != std::string::npos);
}

void deadline() {
    client redis{url}, other{url};
    const guard held = mutex{redis, "thing", {long_ttl}}.acquire();
    const auto start = steady::now();
    REQUIRE(!is_held(mutex(other, "thing").try_acquire_for(300ms)));
    REQUIRE(steady::now() - start >= 300ms && steady::now() - start < 2'500ms);
}

void renewal() {
    client redis{url};
    guard held = mutex{redis, "thing", {.ttl = 1'500ms}}.acquire();
    const auto first_end = held.safe_until();
    REQUIRE(eventually([&] { return !held || steady::now() > first_end + 1s; }));
    REQUIRE(held && is_taken(redis));
    REQUIRE(held.release() == tranca::release_result::released);
}

void loss() {
    client redis{url};
    const guard deleted = mutex{redis, "thing", {.ttl = 60s, .renew_every = 100ms}}.acquire();
    redis.command("DEL", "lock:thing");
    REQUIRE(eventually([&] { return deleted.lost().stop_requested(); }) && !deleted);

    // The holder must learn that its lease is lost before the key expires on the server.
    const guard expiring = mutex{redis, "thing", {.ttl = 3s, .margin = 2s, .renew_every = 0s}}.acquire();
    REQUIRE(eventually([&] { return expiring.lost().stop_requested(); }) && !expiring);
    REQUIRE(is_taken(redis));
}

// The `scenarios` script restarts the server without its data.
void restart() {
    client redis{url}, other{url};
    const guard held = mutex{redis, "thing", {.ttl = 60s, .renew_every = 100ms}}.acquire();
    auto waiter = wait_in_thread(other);
    REQUIRE(eventually([&] { return has_waiter(redis); }));
    try {
        redis.command("SHUTDOWN", "NOSAVE");
        REQUIRE(false);
    } catch (const tranca::error& failure) {
        REQUIRE(failure.code() == tranca::errc::connection_lost);
    }
    const guard next = waiter.get();
    REQUIRE(next && next.fence() > held.fence());
    REQUIRE(eventually([&] { return held.lost().stop_requested(); }));
}

void stop_token() {
    client redis{url}, other{url};
    const guard held = mutex{redis, "thing", {long_ttl}}.acquire();
    std::stop_source stop;
    auto waiter = wait_in_thread(other, stop.get_token());
    REQUIRE(eventually([&] { return has_waiter(redis); }));
    stop.request_stop();
    REQUIRE(waiter.wait_for(1'500ms) == std::future_status::ready && !is_held(waiter.get()));
    REQUIRE(eventually([&] { return !has_waiter(redis); }));
}

// Exercises the platform's wait primitive, on which threads sleep while the I/O thread polls.
void threads() {
    client redis{url};
    const tranca::managed::semaphore permit{redis, "thing", 1};
    std::vector<std::jthread> workers;
    for (int i = 0; i < 4; ++i)
        workers.emplace_back([&] {
            for (int round = 0; round < 25; ++round) {
                const guard held = permit.try_acquire_for(generous_timeout);
                REQUIRE(held && redis.command("INCR", "inside").integer() == 1);
                redis.command("DECR", "inside");
            }
        });
}

void async() {
    client redis{url}, other{url};
    guard held = mutex{redis, "thing", {long_ttl}}.acquire();
    tranca::managed::async::event_queue events;
    tranca::managed::async::guard granted;
    tranca::managed::async::acquire(
        mutex{other, "thing"}, generous_timeout, events.executor(),
        [&](std::exception_ptr, tranca::managed::async::guard result) { granted = std::move(result); });
    REQUIRE(eventually([&] { return has_waiter(redis); }));
    REQUIRE(!is_readable(events.descriptor(), 0ms));
    held.release();
    REQUIRE(is_readable(events.descriptor(), generous_timeout) && events.run() == 1 && granted);
    REQUIRE(!is_readable(events.descriptor(), 0ms));
    granted.release();
    REQUIRE(eventually([&] { return !is_taken(redis); }));
}

// After the next two scenarios, the script checks that the process exited cleanly and released the lock.
void hold_until_exit() {
    static client redis{url};
    static const guard held = mutex{redis, "thing", {long_ttl}}.acquire();
    REQUIRE(is_taken(redis));
}

void exit_during_work() {
    hold_until_exit();
    static client redis{url};
    static const mutex lock{redis, "other"};
    static std::atomic<int> cycles{0};
    std::thread{[] {
        try {
            for (;; ++cycles)
                const guard held = lock.acquire();
        } catch (const tranca::error& failure) {
            REQUIRE(failure.code() == tranca::errc::stopped);
        }
    }}.detach();
    REQUIRE(eventually([] { return cycles > 10; }));
    std::exit(0);
}

// The server is down, and the refused connection must not be reported as a timeout.
void refused() {
    try {
        client{url + "?connect_timeout=15s&command_timeout=15s"}.command("PING");
        REQUIRE(false);
    } catch (const tranca::error& failure) {
        std::cout << failure.what() << '\n';
        REQUIRE(failure.code() == tranca::errc::connect_failed);
        REQUIRE(std::string_view{failure.what()}.find("timed out") == std::string_view::npos);
    }
}

}  // namespace

scenario_table managed_scenarios() {
    return {{"exclusion", exclusion},
            {"notification", notification},
            {"dns", notification},  // The script passes a host name.
            {"deadline", deadline},
            {"renewal", renewal},
            {"loss", loss},
            {"restart", restart},
            {"stop_token", stop_token},
            {"threads", threads},
            {"async", async},

            {"exit", hold_until_exit},
            {"exit_during_work", exit_during_work},
            {"refused", refused}};
}

}  // namespace portability

// exit_during_work() leaks on purpose, and leaves a thread behind.
extern "C" int __lsan_is_turned_off() { return 1; }
extern "C" const char* __tsan_default_options() { return "report_thread_leaks=0"; }
