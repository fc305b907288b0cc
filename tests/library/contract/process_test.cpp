// A connection inside an unusual process: closed streams, no free descriptors, static objects, signals, fibers and
// plugins.
#include <dlfcn.h>
#include <sys/resource.h>
#include <ucontext.h>

#include "library/fixtures/connection_fixture.hpp"
#include "support/signals.hpp"

namespace tranca::testing {
namespace {

class HostProcess : public connection_fixture {
protected:
    template <class Body>
    static void run_in_child(Body body) {
        EXPECT_EQ(child_process{body}.wait(1min), exited(0));
    }
};
INSTANTIATE_FOR_EACH_CONNECTION(HostProcess);

// The application opens the contexts of a function, so it has to protect them itself.
using HostProcessOfContexts = HostProcess;
INSTANTIATE_FOR_CONNECTIONS_WITH(HostProcessOfContexts, has_contexts);

TEST_P(HostProcessOfContexts, NeverGrantsAHeldLockIfItsStandardStreamsAreClosed) {
    inspect({"SET", lock.main_key(), "another program"});
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
        run_in_child([&] {
            ::close(stream);
            const auto own = connect_directly();
            int grants = 0;
            for (int round = 0; round < 3; ++round) {
                const auto attempt = [&] { grants += px_lock{*own, "thing"}.try_acquire().empty() ? 0 : 1; };
                const bool is_lent = kind.name == "borrowed"sv || kind.name == "pool"sv;  // ECHO detects the output.
                EXPECT_TRUE(!thrown_by(attempt) || (is_lent && round > 0));
                const std::string_view log_line = "SET started 1\r\n";  // Its reply looks like a grant.
                [[maybe_unused]] const auto written = ::write(stream, log_line.data(), log_line.size());
            }
            return grants;
        });
    }
}

TEST_P(HostProcessOfContexts, KeepsUsingItsContextsWithoutAFreeDescriptor) {
    if (address_sanitizer) GTEST_SKIP() << "UndefinedBehaviorSanitizer needs descriptors to check a pointer";
    run_in_child([&] {
        const auto own = connect_directly();
        const atomic_semaphore permits{*own, "thing", 8};
        permits.acquire().release();
        const rlimit few{64, 64};
        ::setrlimit(RLIMIT_NOFILE, &few);
        while (::dup(STDERR_FILENO) >= 0) {
        }
        run_on_threads(8, [&] {
            for (int round = 0; round < 10; ++round) {
                auto held = permits.try_acquire();
                EXPECT_TRUE(held.extend());
                EXPECT_EQ(held.release(), release_result::released);
            }
        });
    });
}

TEST_P(HostProcess, ReleasesAStaticGuardAtExit) {
    const auto exit_with_a_lock = [&] {
        std::atexit([] { ::_exit(0); });  // Spares the static objects that belong to the parent.
        static const auto own = kind.connect(proxied_address, timeout);
        static const auto held = px_lock{*own, "thing"}.acquire();
        std::exit(1);
    };
    run_in_child(exit_with_a_lock);
    EXPECT_FALSE(is_locked(lock));

    proxy.hold(nth(2, "EVAL"));  // The first one checks the permissions.
    run_in_child(exit_with_a_lock);
    EXPECT_TRUE(proxy.wait_until_held(0ms));
}

TEST_P(HostProcess, MayForkDuringARequest) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    const bool opens_its_contexts = kind.name == "owned"sv || kind.name == "factory"sv || kind.discovers();
    proxy.hold("PING");
    auto in_flight = in_background([&] { redis.connect(); });
    auto queued = in_background([&] { redis.connect(); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    run_in_child([&] {
        if (opens_its_contexts) {
            EXPECT_EQ(lock.try_acquire().release(), release_result::released);
        } else if (!kind.can_reconnect) {
            EXPECT_TRUE(fails_with(errc::forked, [&] { return lock.try_acquire(); }));
        }
        redis.~connection();
    });
    proxy.forward_held();
    in_flight.get();
    queued.get();
}

TEST_P(HostProcess, WorksDespiteSignals) {
    lock.acquire().release();
    proxy.delay_replies(50ms);
    const signal_storm storm;
    EXPECT_EQ(lock.try_acquire().release(), release_result::released);
    EXPECT_GT(storm.count(), 0U);
}

// A signal handler stands in for a second fiber, which makes a request on the same thread while the first one waits.
TEST_P(HostProcessOfContexts, NeverGivesAFiberTheReplyOfAnother) {
    if (thread_sanitizer) GTEST_SKIP() << "the sanitizer does not allow allocations in a signal handler";
    inspect({"SET", lock.main_key(), "another program"});
    EXPECT_TRUE(lock.try_acquire().empty());

    static std::function<void()> second_fiber;
    bool was_granted = false;
    std::promise<std::optional<error>> second_result;
    second_fiber = [&] { second_result.set_value(thrown_by([&] { was_granted = !lock.try_acquire().empty(); })); };
    const auto previous_handler = std::signal(SIGUSR2, [](int) { second_fiber(); });

    proxy.delay_replies(300ms, matching_regex("heartbeat"));
    std::thread first{[&] { EXPECT_TRUE(redis.command({"SET", "heartbeat", 1}).succeeded()); }};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return inspect({"EXISTS", "heartbeat"}) == 1; }));
    ::pthread_kill(first.native_handle(), SIGUSR2);
    const auto failure = second_result.get_future().get();
    first.join();
    std::signal(SIGUSR2, previous_handler);

    EXPECT_FALSE(was_granted);
    const bool has_one_context = kind.name == "factory"sv || kind.name == "borrowed"sv;
    EXPECT_EQ(failure.has_value(), has_one_context);
}

TEST_P(HostProcess, RunsOnTheSmallStackOfAFiber) {
    if (address_sanitizer || thread_sanitizer) GTEST_SKIP() << "the sanitizers need much larger stacks";
    static std::function<void()> work;
    work = [&] { lock.acquire().commit({{"INCR", "a"}}); };
    work();  // Connects, and lets the dynamic linker bind its symbols.

    constexpr char untouched = '#';
    std::vector<char> stack(1'024 * 1'024, untouched);
    ucontext_t caller{};
    ucontext_t fiber{};
    ::getcontext(&fiber);
    fiber.uc_stack.ss_sp = stack.data();
    fiber.uc_stack.ss_size = stack.size();
    fiber.uc_link = &caller;
    void (*const entry)() = [] { work(); };
    ::makecontext(&fiber, entry, 0);
    ::swapcontext(&caller, &fiber);

    EXPECT_EQ(inspect({"GET", "a"}), "2");
    const auto deepest = std::find_if(stack.begin(), stack.end(), [](char byte) { return byte != untouched; });
    EXPECT_LT(stack.end() - deepest, 32 * 1'024);  // The read buffer of hiredis takes half of this.
}

TEST_P(HostProcess, LendsItsConnectionToAPluginWithItsOwnCopyOfTheLibrary) {
    void* const plugin = ::dlopen(TRANCA_TEST_PLUGIN, RTLD_NOW);  // Never unloaded; see docs/limits.md.
    ASSERT_NE(plugin, nullptr) << ::dlerror();
    using function = void(connection&, guard&);
    auto* const try_to_acquire = reinterpret_cast<function*>(::dlsym(plugin, "try_to_acquire"));

    guard held;
    {
        const auto outage = out_of_memory(server);
        EXPECT_EQ(error_of([&] { try_to_acquire(redis, held); }).code(), errc::out_of_memory);
    }
    try_to_acquire(redis, held);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_FALSE(lock.try_acquire().empty());
}

}  // namespace
}  // namespace tranca::testing
