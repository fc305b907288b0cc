// contract: the base of every test that runs over all models.
//
//     SUITE_OVER_EVERY_MODEL(Exclusion);
//     TEST_P(Exclusion, KeepsASecondClientOut) { auto held = make().try_acquire(); ... }
//
// Gives an empty server, a client whose events are kept, and the model's view of the server for the name "thing".
#pragma once

#include "contract/models.hpp"
#include "contract/place.hpp"

namespace tranca::testing {

/// The events that a client reported.
class event_log {
public:
    [[nodiscard]] client_options options() {
        client_options made;
        made.on_event = [all = all_](const event& one) {
            const std::lock_guard lock{all->mutex};
            all->events.push_back({one.what, std::string{one.key}, std::string{one.detail}});
        };
        return made;
    }

    [[nodiscard]] std::ptrdiff_t count(event::kind kind) const {
        const std::lock_guard lock{all_->mutex};
        return std::ranges::count(all_->events, kind, &seen::what);
    }
    [[nodiscard]] std::size_t size() const {
        const std::lock_guard lock{all_->mutex};
        return all_->events.size();
    }
    /// All of them in their order: "release_expired lock:thing: why; "
    [[nodiscard]] std::string text() const {
        const std::lock_guard lock{all_->mutex};
        std::string all;
        for (const auto& one : all_->events)
            all += std::string{to_string(one.what)} + " " + one.key + ": " + one.detail + "; ";
        return all;
    }

private:
    struct seen {
        event::kind what;
        std::string key;
        std::string detail;
    };

    struct record {
        std::mutex mutex;
        std::vector<seen> events;
    };

    // The last call may come when the client and its guards are gone; see client_options.
    std::shared_ptr<record> all_{std::make_shared<record>()};
};

class contract : public redis_fixture, public ::testing::WithParamInterface<model> {
protected:
    [[nodiscard]] acquirable make(const lock_settings& how = {}) const { return of.make(redis, how); }
    [[nodiscard]] acquirable make_on(const client& other, const lock_settings& how = {}) const {
        return of.make(other, how);
    }

    /// One that a holder of it keeps out: another of its kind, or for readers a writer.
    [[nodiscard]] acquirable rival(const lock_settings& how = {}) const { return of.make_rival(redis, how); }
    [[nodiscard]] acquirable rival_on(const client& other, const lock_settings& how = {}) const {
        return of.make_rival(other, how);
    }

    /// Where clients connect; see place.hpp.
    [[nodiscard]] std::string url() const { return where.tcp().url(); }

    /// A second client, as another process would have.
    [[nodiscard]] client another_client(const std::string& query = "") const { return client{url() + query}; }

    // The server's view of "thing".
    [[nodiscard]] std::int64_t holders() { return of.holders(raw, name); }
    [[nodiscard]] std::string owner() { return of.owner(raw, name); }
    [[nodiscard]] bool is_foreign() { return holders() == 1 && owner() == "foreign"; }
    void occupy() { of.occupy(raw, name); }
    void expire() { of.expire(any_key, name); }
    void flush() {
        for (auto* const shard : where.servers())
            shard->must({"FLUSHALL"});
    }
    [[nodiscard]] std::int64_t milliseconds_left(milliseconds ttl) { return of.milliseconds_left(raw, name, ttl); }
    [[nodiscard]] std::int64_t attempts() { return raw.calls(of.commands.first) / keys_on_server(); }

    /// Behind twemproxy the second key of a multi_mutex is on the other shard.
    [[nodiscard]] std::int64_t keys_on_server() const { return where.is_sharded() ? 1 : of.key_count; }

    /// Waits until an attempt was made in vain, on a connection of its own: for another thread than the test's.
    [[nodiscard]] bool wait_for_a_refusal() {
        auto own = server.raw();
        return eventually(10s,
                          [&] { return of.polls ? own.calls(of.commands.refusal) > 0 : !tickets_on(own).empty(); });
    }

    /// All keys except those that outlive a lease, such as the last fence. A queue must not stay.
    [[nodiscard]] std::vector<std::string> keys_left() {
        auto keys = raw.keys();
        if (where.is_sharded()) std::ranges::copy(where.servers().back()->raw().keys(), std::back_inserter(keys));
        std::erase_if(keys, [&](const std::string& key) {
            // twemproxy closes the connection before the test for a plain XADD has cleaned up. Its keys last a second.
            if (where.is_sharded() && key.starts_with("lock:probe-")) return true;
            const bool is_of_queue = key.ends_with("queue") || key.ends_with("tickets");
            return (is_helper_key(key) && !is_of_queue) || key.ends_with(":counter");
        });
        return keys;
    }

    /// After this a client has asked for its rights and sent its scripts: what follows is what an operation costs.
    void warm_up(const acquirable& primitive) {
        ASSERT_TRUE(primitive.try_acquire());
        server.must({"CONFIG", "RESETSTAT"});
    }

    const model& of{GetParam()};
    const std::string name{"thing"};
    const place where{server, of.key_of(name)};
    raw_client any_key{where.by_key()};  // for other names than "thing"
    event_log events;
    client redis{url(), events.options()};
};

[[nodiscard]] inline std::vector<model> models_where(bool (*is_chosen)(const model&)) {
    std::vector<model> chosen;
    std::ranges::copy_if(models(), std::back_inserter(chosen), is_chosen);
    return chosen;
}

// "Expiry.FreesWhatADeadHolderHeld/px_lock" and so on.
#define OVER_MODELS(suite, chosen) \
    INSTANTIATE_TEST_SUITE_P(, suite, ::testing::ValuesIn(chosen), [](const auto& shown) { return shown.param.title; })
#define OVER_EVERY_MODEL(suite) OVER_MODELS(suite, tranca::testing::models())
#define OVER_MODELS_WHERE(condition, suite) \
    OVER_MODELS(suite, tranca::testing::models_where([](const model& of) { return condition; }))

// The same for a suite without helpers of its own: these declare it, too.
#define SUITE_OVER_MODELS_WHERE(condition, suite) \
    class suite : public contract {};             \
    OVER_MODELS_WHERE(condition, suite)
#define SUITE_OVER_EVERY_MODEL(suite) \
    class suite : public contract {}; \
    OVER_EVERY_MODEL(suite)

}  // namespace tranca::testing
