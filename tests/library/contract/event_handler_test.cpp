// The event handler on each kind of connection. primitives_test.cpp checks the events of each primitive.
#include "library/fixtures/connection_fixture.hpp"
#include "library/fixtures/event_recorder.hpp"

namespace tranca::testing {
namespace {

using Events = connection_fixture;
INSTANTIATE_FOR_EACH_CONNECTION(Events);

using EventsOfRenewal = connection_fixture;
INSTANTIATE_FOR_CONNECTIONS_WITH(EventsOfRenewal, can_reconnect);

TEST_P(Events, HandlerMayUseTheConnectionAndThrow) {
    redis.on_event([this](const event& reported) {
        if (reported.key != lock.main_key()) return;
        px_lock{redis, "log"}.acquire().commit({{"APPEND", "log", std::string{to_string(reported.type)} + ' '}});
        throw 42;
    });
    auto held = lock.acquire();
    EXPECT_TRUE(lock.try_acquire_for(10ms).empty());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(inspect({"GET", "log"}), "asked acquired asked busy released ");
}

TEST_P(EventsOfRenewal, CountTheWaitOnlyForTheAcquire) {
    const auto check = [&](const auto& acquire) {
        inspect({"SET", lock.main_key(), "a rival", "PX", "3000"});
        const event_recorder events{redis};
        auto held = acquire();
        inspect({"DEL", lock.main_key()});
        EXPECT_FALSE(held.extend());
        held.release();
        const auto entries = events.entries();
        ASSERT_EQ(entries.size(), 4U) << "asked, acquired, lease_lost and release_expired";
        EXPECT_GT(entries[1].elapsed, 2s);
        EXPECT_LT(entries[2].elapsed, 1s);
        EXPECT_LT(entries[3].elapsed, 1s);
    };
    check([&] { return lock.acquire(); });
    check([&] { return renewing_guard{lock.acquire()}; });
}

TEST_P(Events, ReportACommitInDoubtAsALoss) {
    event_recorder events{redis};
    auto held = lock.acquire();
    EXPECT_THROW(held.commit({{"INCR"}}), error);
    EXPECT_EQ(events.take(), "asked acquired");
    proxy.swallow_reply(matching_regex(" INCR "));
    EXPECT_TRUE(error_of([&] { return held.commit({{"INCR", "done"}}); }).in_doubt());
    EXPECT_EQ(events.take(), "lease_lost");
}

TEST_P(Events, EndAnAcquireThatThrowsAnotherKindOfException) {
    struct failing_stop {
        [[nodiscard]] bool stop_requested() const { throw std::bad_alloc{}; }
    };
    event_recorder events{redis};
    EXPECT_THROW(static_cast<void>(lock.acquire(failing_stop{})), std::bad_alloc);
    EXPECT_EQ(events.take(), "asked failed");
}

TEST_P(Events, AreNotReportedForTheGuardOfAForkedChild) {
    event_recorder events{redis};
    auto held = lock.acquire();
    EXPECT_EQ(events.take(), "asked acquired");
    child_process child{[&] {
        EXPECT_FALSE(held.extend());
        EXPECT_THROW(held.commit({{"INCR", "done"}}), lease_lost);
        held.abandon();
        held = {};
        EXPECT_EQ(events.take(), "");
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

TEST_P(EventsOfRenewal, EndEachHoldOnce) {
    event_recorder events{redis};
    const auto events_of = [&](const std::function<void(renewing_guard&)>& end) {
        {
            renewing_guard held{px_lock{redis, "thing", {1'500ms}}.acquire()};
            EXPECT_EQ(events.take(), "asked acquired");
            end(held);
        }
        inspect({"FLUSHDB"});
        return events.take();
    };
    const auto lose = [&](renewing_guard& held) {
        inspect({"FLUSHDB"});
        EXPECT_TRUE(eventually(generous_timeout, [&] { return !events.entries().empty(); }));
        EXPECT_THAT(events.entries().at(0).detail, HasSubstr("no longer held"));
        EXPECT_EQ(held.detach(), "");
    };
    EXPECT_EQ(events_of([](renewing_guard&) { std::this_thread::sleep_for(3s); }), "released");
    EXPECT_EQ(events_of([](renewing_guard& held) { held.commit({{"INCR", "done"}}); }), "released");
    EXPECT_EQ(events_of([](renewing_guard& held) { static_cast<void>(held.detach()); }), "released");
    EXPECT_EQ(events_of(lose), "lease_lost release_expired");
}

TEST_P(EventsOfRenewal, SayThatACommitInDoubtMayHaveTakenEffect) {
    event_recorder events{redis};
    const auto loss_of = [&](auto held) {
        EXPECT_EQ(events.take(), "asked acquired");
        proxy.swallow_reply(matching_regex(" INCR "));
        EXPECT_THROW(held.commit({{"INCR", "done"}}), error);
        held.release();
        const auto loss = events.entries().at(0);
        EXPECT_EQ(events.take(), "lease_lost release_expired");
        return loss.detail;
    };
    EXPECT_THAT(loss_of(lock.acquire()), HasSubstr("may have taken effect"));
    EXPECT_THAT(loss_of(renewing_guard{lock.acquire()}), HasSubstr("may have taken effect"));
}

// The handler's extend() would otherwise wait forever for the mutex that its own thread holds.
TEST_P(EventsOfRenewal, ComeWithoutTheMutexOfTheGuard) {
    std::atomic<renewing_guard*> current{nullptr};
    std::atomic<int> calls{0};
    redis.on_event([&](const event& reported) {
        if (reported.type != event::kind::released && reported.type != event::kind::lease_lost) return;
        EXPECT_FALSE(current.load()->extend());
        ++calls;
    });
    renewing_guard committed{lock.acquire()};
    current = &committed;
    committed.commit({{"INCR", "done"}});
    renewing_guard lost{lock.acquire()};
    current = &lost;
    inspect({"FLUSHDB"});
    EXPECT_FALSE(lost.extend());
    EXPECT_TRUE(eventually(generous_timeout, [&] { return calls == 2; }));
}

TEST_P(EventsOfRenewal, CoverTheWaitOfALockableForAnotherThread) {
    event_recorder events{redis};
    lockable adapter{lock};
    adapter.lock();
    run_on_threads(1, [&] { EXPECT_FALSE(adapter.try_lock_for(50ms)); });
    adapter.unlock();
    EXPECT_EQ(events.take(), "asked acquired asked busy released");
}

using EventDetails = library_fixture;

TEST_F(EventDetails, OmitAnOwnerTokenThatTheClientOfTheApplicationQuotes) {
    bool is_failing = false;
    const auto run = [&](const std::vector<std::string_view>& command, std::string_view) {
        if (is_failing) throw std::runtime_error{"cannot send " + std::string{command.back()}};
        return redis.pipeline({command}).front();
    };
    const connection forwarding{function_adapter(run)};
    const event_recorder events{forwarding};
    auto held = px_lock{forwarding, "thing"}.acquire();
    is_failing = true;
    held.release();
    EXPECT_THAT(events.entries().back().detail,
                AllOf(HasSubstr("cannot send"), Not(HasSubstr(held.owner_token().substr(0, 16)))));
}

TEST_F(EventDetails, OmitAPasswordThatTheServerQuotes) {
    const fake_server quoting{always_error("WRONGPASS s3cret is wrong")};
    const connection own{"redis://:s3cret@" + quoting.where().text()};
    const event_recorder events{own};
    EXPECT_TRUE(fails_with(errc::authentication, [&] { return px_lock{own, "thing"}.acquire(); }));
    EXPECT_THAT(events.entries().back().detail, AllOf(HasSubstr("WRONGPASS"), Not(HasSubstr("s3cret"))));
}

}  // namespace
}  // namespace tranca::testing
