// The rules of examples/gateway/locking_loop.hpp that gateway_test.py cannot observe. These tests run in real time, so
// they order their events through the proxy.
#include "locking_loop.hpp"

#if __has_include(<asio/experimental/awaitable_operators.hpp>)
#include <asio/experimental/awaitable_operators.hpp>
#endif

#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

static_assert(works_by_polling<redlock> && !works_by_polling<fifo_lock> && !works_by_polling<read_lock>);

class LockingLoop : public library_fixture {
protected:
    template <class Result>
    Result run(asio::awaitable<Result> coroutine) {
        auto result = asio::co_spawn(loop->context(), std::move(coroutine), asio::use_future);
        loop->context().restart();
        loop->context().run();
        return result.get();
    }

    template <class Result>
    std::future<Result> start(asio::awaitable<Result> coroutine) {
        auto result = asio::co_spawn(loop->context(), std::move(coroutine), asio::use_future);
        loop->context().restart();
        loop->context().poll();
        return result;
    }

    const connection patient{options_for(proxy.where(), 1h)};
    const px_lock lock{patient, "thing", {1h}};
    std::optional<locking_loop> loop{std::in_place};
};

TEST_F(LockingLoop, ReturnsAFalseHandleWhileTheLockIsHeldAndReleasesItBeforeItEnds) {
    auto held = run(loop->try_acquire_for<renewing_guard>(lock, 1h));
    EXPECT_TRUE(held);
    const auto busy = run(loop->try_acquire_for(lock, 10ms));
    EXPECT_FALSE(busy);
    EXPECT_TRUE(busy->empty());
    held = {};
    loop.reset();
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(LockingLoop, PassesOnTheResultOrExceptionOfACall) {
    const auto held = run(loop->try_acquire_for(lock, 1h));
    const auto commit = [held] { return held->commit({{"INCR", "count"}})[0].integer(); };
    EXPECT_EQ(run(loop->call(commit, 1h)), 1);
    EXPECT_THROW(run(loop->call(commit, 1h)), lease_lost);
}

TEST_F(LockingLoop, SendsNoReleaseForALeaseThatHasEnded) {
    auto held = run(loop->try_acquire_for(lock, 1h));
    raw.del(lock.main_key());
    EXPECT_FALSE(held->extend());
    EXPECT_FALSE(held);
    proxy.forget_commands();
    held = {};
    loop.reset();
    EXPECT_EQ(proxy.commands("EVAL"), 0U);
}

TEST_F(LockingLoop, ReleasesWhileAllAttemptsHang) {
    auto held = run(loop->try_acquire_for(lock, 1h));
    const px_lock other{connection{options_for(proxy.where(), 1h)}, "other", {1h}};
    for (int i = 0; i < 50; ++i) {
        proxy.hold("SET");
        asio::co_spawn(loop->context(), loop->try_acquire_for(other, 1h), asio::detached);
    }
    loop->context().restart();
    loop->context().poll();
    held = {};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.keys().empty(); }));

    proxy.pass();
    loop.reset();
    EXPECT_THAT(raw.keys(), IsEmpty()) << "a grant that no coroutine has received";
}

TEST_F(LockingLoop, RejectsTheFirstCallOnAnotherContext) {
    const auto ping = [&] { patient.command("PING"); };
    asio::io_context own;
    auto acquired = asio::co_spawn(own, loop->try_acquire_for(lock, 1h), asio::use_future);
    auto called = asio::co_spawn(own, loop->call(ping), asio::use_future);
    own.run();
    EXPECT_TRUE(fails_with(errc::invalid_argument, "use loop.context()", [&] { return acquired.get(); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, "use loop.context()", [&] { called.get(); }));
    EXPECT_EQ(proxy.connections_seen(), 0U);
}

TEST_F(LockingLoop, AcceptsAStrandOfItsContext) {
    auto result = asio::co_spawn(asio::make_strand(loop->context()), loop->try_acquire_for(lock, 1h), asio::use_future);
    run_on_threads(4, [&] { loop->context().run(); });
    const auto held = result.get();
    EXPECT_TRUE(held);
}

TEST_F(LockingLoop, SendsNoCallOrAttemptThatIsOverdue) {
    const auto ping = [&] { patient.command("PING"); };
    const auto increment = [&] { patient.command("INCR", "count"); };
    proxy.black_hole(direction::to_server);
    for (int i = 0; i < 16; ++i) {  // Enough to occupy all threads.
        const px_lock other{patient, "other" + std::to_string(i)};
        asio::co_spawn(loop->context(), loop->try_acquire_for(other, 1h), asio::detached);
        asio::co_spawn(loop->context(), loop->call(ping, 1h), asio::detached);
    }
    auto attempt = start(loop->try_acquire_for(lock, 0s));
    auto call = start(loop->call(increment));
    auto patient_call = start(loop->call(ping, 1h));
    std::this_thread::sleep_for(default_timeout + 1ms);
    proxy.pass();
    loop->context().run();

    EXPECT_TRUE(fails_with(errc::timeout, "lock:thing", [&] { return attempt.get(); }));
    const auto failure = error_of([&] { call.get(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_EQ(proxy.commands(matching_regex("INCR|lock:thing")), 0U);
    EXPECT_NO_THROW(patient_call.get());
}

#if __has_include(<asio/experimental/awaitable_operators.hpp>)
// This is why docs/recipes.md commits only after the race.
TEST_F(LockingLoop, FinishesACommitThatHasLostARaceWithATimer) {
    using namespace asio::experimental::awaitable_operators;
    const auto held = run(loop->try_acquire_for(lock, 1h));
    const auto commit = [&] { held->commit({{"INCR", "count"}}); };
    asio::steady_timer timer{loop->context(), 100ms};
    proxy.hold("EVAL");
    auto winner = start(loop->call(commit, 1h) || timer.async_wait(asio::use_awaitable));
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    std::this_thread::sleep_until(timer.expiry() + 100ms);
    loop->context().poll();
    proxy.forward_held();
    loop->context().run();

    EXPECT_EQ(winner.get().index(), 1U);
    EXPECT_EQ(raw.get("count"), "1");
}
#else
TEST_F(LockingLoop, FinishesACommitThatHasLostARaceWithATimer) { GTEST_SKIP() << "missing tool: Asio 1.19"; }
#endif

}  // namespace
}  // namespace tranca::testing
