// Event handlers only observe, and no handler or executor is called after its owners are destroyed.
#include <csignal>

#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class CallbackLifetime : public contract {
protected:
    // Shared with the callbacks, so that a late call fails the test instead of crashing it.
    struct call_counts {
        std::atomic<int> started{0}, finished{0}, completions{0};
    };

    [[nodiscard]] client_options slow_handler(event::kind slow_for, milliseconds time) const {
        return {.on_event = [=, counts = calls](const event& happening) {
            if (happening.type != slow_for) return;
            ++counts->started;
            std::this_thread::sleep_for(time);
            ++counts->finished;
        }};
    }

    void start_waits(const clients& on, int count) const {
        for (int i = 0; i < count; ++i)
            async::acquire(
                rival_on(on), 1h, [counts = calls](const auto&) { ++counts->completions; }, async::completion{});
    }

    const std::shared_ptr<call_counts> calls = std::make_shared<call_counts>();
};
INSTANTIATE_FOR_SAMPLE_WHERE(subject.acquires_on_calling_thread, CallbackLifetime);

TEST_P(CallbackLifetime, LastGuardWaitsForTheRunningHandlerAndDropsQueuedEvents) {
    std::vector<guard> held;
    {
        const auto own = connect(short_timeouts, slow_handler(event::kind::lease_lost, 5s));
        for (const std::string each : {"a", "b", "c"})
            held.push_back(make_on(own, {.name = each, .ttl = 3s}).acquire());
    }
    flush();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return calls->started == 1; }));
    held.clear();
    EXPECT_EQ(calls->finished, 1);
    EXPECT_TRUE(throughout(6s, [&] { return calls->started == 1; }));
}

TEST_P(CallbackLifetime, ClientDestructorPostsEveryCompletionDespiteASlowHandler) {
    const auto held = make().acquire();
    auto own = connect(short_timeouts, slow_handler(event::kind::failed, 1s));
    start_waits(own, 10);
    EXPECT_TRUE(throughout(1s, [&] { return calls->completions == 0; }));
    EXPECT_TRUE(takes_between(0s, 3s, [&] { own.clear(); }));
    EXPECT_EQ(calls->completions, 10);
}

TEST_P(CallbackLifetime, ClientCanBeDestroyedInsideAnExecutor) {
    const auto held = make().acquire();
    auto own = connect();
    start_waits(own, 3);
    std::promise<int> posted;
    auto result = posted.get_future();
    async::acquire(
        rival_on(own), 1s,
        [&](const auto&) {
            own.clear();
            posted.set_value(calls->completions);
        },
        async::completion{});
    ASSERT_EQ(result.wait_for(generous_timeout), std::future_status::ready);
    EXPECT_EQ(result.get(), 3);
}

TEST_P(CallbackLifetime, LastOwnerCanBeDestroyedInsideTheHandler) {
    struct owners {
        std::mutex mutex;
        clients own;
        guard held;
    };
    const auto state = std::make_shared<owners>();
    std::unique_lock setup{state->mutex};
    state->own = connect("", {.on_event = [state, counts = calls](const event& happening) {
                             if (happening.type != event::kind::renewed) return;
                             const std::lock_guard lock{state->mutex};
                             state->held = {};
                             state->own.clear();
                             ++counts->finished;
                         }});
    state->held = make_on(state->own, {.ttl = 3s}).acquire();
    setup.unlock();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return calls->finished == 1; }));
}

TEST_P(CallbackLifetime, ForkedChildDoesNotWaitForAHandlerOfItsParent) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    auto own = connect("", slow_handler(event::kind::renewed, 2s));
    auto held = make_on(own, {.ttl = 3s}).acquire();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return calls->started == 1; }));
    child_process child{[&] {
        held = {};
        own.clear();
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

using EventHandler = redis_fixture;

TEST_F(EventHandler, DoesNotChangeRequests) {
    const auto requests_with = [&](const client_options& options) {
        tcp_proxy proxy{server.tcp()};
        const client redis{proxy.url(), options};
        const auto readers = shared_mutex{redis, "thing"}.shared();
        const auto first = readers.acquire();
        proxy.forget_commands();
        const auto second = readers.acquire();
        std::vector<std::size_t> sizes;
        for (const auto& command : proxy.commands())
            sizes.push_back(command.arguments.size());
        return sizes;
    };
    EXPECT_EQ(requests_with({.on_event = [](const event&) {}}), requests_with({}));
}

TEST_F(EventHandler, ReceivesExceptionsThrownByAnExecutor) {
    event_log log;
    const client redis{server.url(), log.options()};
    async::acquire(
        mutex{redis, "thing"}, 0s, [](const auto&) { throw std::runtime_error{"the loop is full"}; },
        async::completion{});
    EXPECT_TRUE(eventually(generous_timeout, [&] { return log.size() == 1 && raw.exists(lock_key) == 0; }));
    EXPECT_THAT(log.text(), AllOf(HasSubstr("background_error"), HasSubstr("the loop is full")));
}

TEST_F(EventHandler, RunsOnAThreadThatAllowsCrashHandlers) {
    std::promise<sigset_t> blocked;
    auto result = blocked.get_future();
    const client redis{server.url(), {.on_event = [&](const event& happening) {
                           sigset_t mask;
                           ::pthread_sigmask(SIG_BLOCK, nullptr, &mask);
                           if (happening.type == event::kind::asked) blocked.set_value(mask);
                       }}};
    async::acquire(
        mutex{redis, "thing"}, 0s, [](const auto&) {}, async::completion{});
    const auto mask = result.get();
    for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS})
        EXPECT_EQ(::sigismember(&mask, number), 0) << number;
    EXPECT_EQ(::sigismember(&mask, SIGTERM), 1);
}

TEST_F(EventHandler, CanDestroyTheClientDuringAnAsynchronousRelease) {
    std::atomic<int> finished{0};
    std::optional<client> redis;
    redis.emplace(server.url(), client_options{.on_event = [&](const event& happening) {
                      if (happening.type != event::kind::release_expired) return;
                      redis.reset();
                      ++finished;
                  }});
    async::guard held{mutex{*redis, "thing", {.ttl = 1s, .renew_every = 0s}}.acquire()};
    std::this_thread::sleep_for(2s);
    held.release([&](const auto&) { ++finished; }, {});
    EXPECT_TRUE(eventually(generous_timeout, [&] { return finished == 2; }));
}

}  // namespace
}  // namespace tranca::testing
