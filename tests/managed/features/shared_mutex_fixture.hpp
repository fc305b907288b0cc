// The base fixture of the shared_mutex tests provides an empty server, a client, and the lock "thing".
//
//     using Readers = shared_fixture;
//     TEST_F(Readers, Share) { auto reading = readers.acquire(); ... }
#pragma once

#include <list>

namespace tranca::testing {

inline constexpr milliseconds long_wait = 20s;  // Elapses only if something is broken.
inline constexpr milliseconds shared_wake_timeout =
    2500ms;  // Shorter than the 3 s after which a waiter retries unprompted.

[[nodiscard]] inline shared_options shared_with_ttl(milliseconds ttl) { return {.ttl = ttl, .label = "me"}; }

/// Runs a blocking operation on its own thread. The destructor cancels it.
template <class Result>
class pending {
public:
    explicit pending(std::function<Result(const std::stop_token&)> wait)
        : result_(std::async(std::launch::async, std::move(wait), stop_.get_token())) {}
    ~pending() { stop(); }

    void stop() { stop_.request_stop(); }
    [[nodiscard]] bool is_done(milliseconds limit = 0ms) {
        return result_.wait_for(limit) == std::future_status::ready;
    }
    [[nodiscard]] Result result() { return result_.get(); }

private:
    std::stop_source stop_;
    std::future<Result> result_;
};

class shared_fixture : public redis_fixture {
protected:
    [[nodiscard]] shared_mutex lock_for(milliseconds ttl) const { return {redis, "thing", shared_with_ttl(ttl)}; }

    /// Returns the lock "thing" on a new client, which simulates another process.
    [[nodiscard]] shared_mutex lock_on_new_client(const std::string& url = {}) {
        return {others_.emplace_back(url.empty() ? server.url() : url), "thing", shared_with_ttl(60s)};
    }

    /// wait_for() and wait_to_upgrade() start an acquire or an upgrade on another thread.
    [[nodiscard]] static pending<guard> wait_for(const acquirable& side) {
        return pending<guard>{[=](const std::stop_token& stop) { return side.try_acquire_for(long_wait, stop); }};
    }
    [[nodiscard]] static pending<upgrade_result> wait_to_upgrade(const shared_mutex& of, guard& held) {
        return pending<upgrade_result>{
            [of, &held](const std::stop_token& stop) { return of.try_upgrade_for(held, long_wait, stop); }};
    }

    [[nodiscard]] std::vector<std::string> holders() {
        std::vector<std::string> all;
        for (const auto& one : raw.checked_command({"ZRANGE", "lock:thing", "0", "-1"}).items)
            all.push_back(one.text);
        return all;
    }
    /// Makes the server treat the lease of `holder` as expired.
    void expire_lease(const std::string& holder) { raw.checked_command({"ZADD", "lock:thing", "XX", "1", holder}); }
    void expire_all_leases() {
        for (const auto& holder : holders())
            expire_lease(holder);
    }

    client redis{server.url()};
    const shared_mutex lock{lock_for(60s)};
    const shared_side readers{lock.shared()};

private:
    std::list<client> others_;
};

}  // namespace tranca::testing
