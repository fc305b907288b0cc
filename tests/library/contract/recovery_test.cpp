// Every lock operation after every brief fault. Whatever the outcome, the call returns in time, no commit is applied
// twice, and the connection's next lock operation leaves no lock behind.
#include "library/fixtures/connection_fixture.hpp"

namespace tranca::testing {
namespace {

enum class event { restart, idle_timeout, silent_drop, failover, lost_reply, short_stall, long_stall };
enum class call { acquire, wait, extend, release, commit };
enum class subject { lock, fenced, multi, permit };

struct scenario {
    connection_kind kind;
    event fault;
    call operation;
    subject primitive;
};

void PrintTo(const scenario& each, std::ostream* out) {
    constexpr std::array events{"restart",    "idle_timeout", "silent_drop", "failover",
                                "lost_reply", "short_stall",  "long_stall"};
    constexpr std::array calls{"acquire", "wait", "extend", "release", "commit"};
    constexpr std::array subjects{"lock", "fenced", "multi", "permit"};
    *out << each.kind.name << '_' << events.at(static_cast<std::size_t>(each.fault)) << '_'
         << calls.at(static_cast<std::size_t>(each.operation)) << '_'
         << subjects.at(static_cast<std::size_t>(each.primitive));
}

std::vector<scenario> scenarios() {
    std::vector<scenario> all;
    for (const auto& kind : connection_kinds()) {
        for (const auto fault : {event::restart, event::idle_timeout, event::silent_drop, event::failover,
                                 event::lost_reply, event::short_stall, event::long_stall}) {
            for (const auto operation : {call::acquire, call::wait, call::extend, call::release, call::commit}) {
                all.push_back({kind, fault, operation, subject::lock});
                if (kind.discovers()) continue;  // Its pools are those of "owned", which covers the other primitives.
                for (const auto lock : {subject::fenced, subject::multi})
                    all.push_back({kind, fault, operation, lock});
                if (operation != call::commit) all.push_back({kind, fault, operation, subject::permit});
            }
        }
    }
    return all;
}

// The rules of "Retries" in docs/limits.md.
bool is_expected_to_succeed(const scenario& each) {
    if (each.fault == event::short_stall) return true;
    if (!each.kind.can_reconnect) return false;
    if (each.operation == call::wait) return true;
    switch (each.fault) {
    case event::long_stall: return false;
    case event::lost_reply: return each.operation != call::commit && each.operation != call::release;
    case event::silent_drop:
        if (each.kind.name == "pool"sv) return false;
        return each.operation != call::commit || !each.kind.has_contexts;  // A function is probed before a commit.
    default: return true;
    }
}

class Recovery : public ::testing::TestWithParam<scenario>, protected connection_setup {
protected:
    Recovery() : connection_setup(GetParam().kind) {
        // Fills the pools, so that a retry does not get a new connection by luck.
        proxy.delay_replies(20ms, "PING");
        run_on_threads(contract_pool_size, [&] { redis.connect(); });
        proxy.pass();
        primitive.acquire().release();
    }

    /// Makes the call during or after the fault, and returns whether it has succeeded.
    bool make_the_call() {
        const auto operation = GetParam().operation;
        if (operation == call::wait) return wait_through_the_fault();
        auto held = operation == call::acquire ? guard{} : primitive.acquire();
        inject_fault();

        bool has_succeeded = false;
        const stopwatch since_start;
        const auto failure = thrown_by([&] {
            if (operation == call::acquire) held = primitive.try_acquire();
            if (operation == call::acquire) has_succeeded = !held.empty();
            if (operation == call::extend) has_succeeded = held.extend();
            if (operation == call::release) has_succeeded = held.release() == release_result::released;
            if (operation == call::commit) has_succeeded = held.commit({{"INCR", "updates"}})[0].integer() == 1;
        });
        EXPECT_LT(since_start.elapsed(), longest_call);
        EXPECT_TRUE(!failure || failure->temporary()) << failure->what();
        EXPECT_TRUE(failure || has_succeeded || operation == call::release) << "the lock was wrongly busy or lost";
        is_in_doubt = failure && failure->in_doubt();

        const stopwatch since_destruction;
        held = {};
        EXPECT_LT(since_destruction.elapsed(), longest_call);
        return has_succeeded;
    }

    bool wait_through_the_fault() {
        const auto rival = primitive.acquire().detach();
        auto waiter = in_background([&] { return !primitive.try_acquire_for(1min).empty(); });
        std::this_thread::sleep_for(300ms);
        inject_fault();
        std::this_thread::sleep_for(300ms);
        end_fault();
        inspect(*master, {"DEL", primitive.main_key(), second_key});
        bool was_granted = false;
        const auto failure = thrown_by([&] { was_granted = waiter.get(); });
        EXPECT_TRUE(failure || was_granted);
        return was_granted;
    }

    void inject_fault() {
        switch (GetParam().fault) {
        case event::restart:
            server.checked_command({"SAVE"});
            server.sigkill();
            std::this_thread::sleep_for(300ms);
            server.start_again();
            break;
        case event::idle_timeout:
            std::this_thread::sleep_for(1s);
            kill_connections(server);
            std::this_thread::sleep_for(200ms);  // The proxy passes the close on.
            break;
        case event::silent_drop:
            std::this_thread::sleep_for(1s);
            for (auto connection = proxy.connections_seen(); connection > 0; --connection)
                proxy.black_hole(direction::to_server, connection);
            break;
        case event::failover: fail_over(); break;
        case event::lost_reply: proxy.swallow_reply("SET|EVAL"); break;
        case event::short_stall: stall_for(timeout / 2); break;
        case event::long_stall: stall_for(7 * timeout); break;
        }
    }

    // The old master becomes a replica of the new one, and answers its connections with READONLY.
    void fail_over() {
        master = &promoted.emplace(redis_server_options{fast_replication(), contract_password});
        inspect({"MIGRATE", "127.0.0.1", std::to_string(master->port()), "", kind.database, "10000", "COPY", "AUTH",
                 contract_password, "KEYS", primitive.main_key(), second_key});
        proxy.redirect(master->tcp());
        server.checked_command({"CONFIG", "SET", "masterauth", contract_password});
        server.checked_command({"REPLICAOF", "127.0.0.1", std::to_string(master->port())});
        ASSERT_TRUE(eventually(generous_timeout, [&] { return server.raw().info("master_link_status") == "up"; }));
    }

    void stall_for(milliseconds time) {
        server.freeze();
        stall = in_background([this, time] {
            std::this_thread::sleep_for(time);
            server.resume();
        });
    }

    void end_fault() {
        if (!stall.valid()) return;
        stall.get();
        std::this_thread::sleep_for(200ms);  // The server runs what it has received in the meantime.
    }

    // A pool that was dropped silently costs a failure for each of its contexts.
    void complete_another_lock_operation() {
        if (!kind.can_reconnect) {
            replacement.reset(log_in(proxy.where(), timeout));
            std::get_deleter<borrowing_deleter>(owner)->lent.reset(replacement.get());
        }
        const px_lock other{redis, "other"};
        const bool has_stale_contexts = kind.name == "pool"sv && GetParam().fault == event::silent_drop;
        for (int i = 0; has_stale_contexts && i < contract_pool_size; ++i)
            static_cast<void>(thrown_by([&] { redis.connect(); }));
        EXPECT_FALSE(other.try_acquire().empty());
    }

    // Two requests, and redis-plus-plus also reconnects in between.
    const milliseconds longest_call = (kind.name == "redis_plus_plus"sv ? 3 : 2) * timeout + timeout / 2;
    const atomic_semaphore permits{redis, "thing", 1, {1min}};
    const fenced_lock fenced{redis, "thing", {1min}};
    const multi_lock multi{redis, {"thing", "thing too"}, {1min}};
    const std::string second_key = "lock:thing too";
    const std::array<const acquirable*, 4> subjects{&lock, &fenced, &multi, &permits};
    const acquirable& primitive = *subjects.at(static_cast<std::size_t>(GetParam().primitive));
    std::optional<redis_server> promoted;
    redis_server* master = &server;
    unique_context replacement;
    checked_future<void> stall;
    bool is_in_doubt = false;
};
INSTANTIATE_TEST_SUITE_P(, Recovery, ::testing::ValuesIn(scenarios()), ::testing::PrintToStringParamName());

TEST_P(Recovery, LeavesNoLockBehind) {
    const bool has_succeeded = make_the_call();
    EXPECT_TRUE(proxy.wait_until_swallowed(0ms)) << "the reply that should be lost was never sent";
    EXPECT_EQ(has_succeeded, is_expected_to_succeed(GetParam()));
    end_fault();
    complete_another_lock_operation();
    EXPECT_EQ(inspect(*master, {"EXISTS", primitive.main_key(), second_key}), 0);

    const auto updates = inspect(*master, {"INCRBY", "updates", "0"}).integer;
    const bool has_committed = has_succeeded && GetParam().operation == call::commit;
    EXPECT_GE(updates, has_committed ? 1 : 0);
    EXPECT_LE(updates, has_committed || is_in_doubt ? 1 : 0);
}

}  // namespace
}  // namespace tranca::testing
