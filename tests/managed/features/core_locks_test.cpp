// The core's fenced_lock and multi_lock beside a mutex of the same name.
#include <tranca/tranca.hpp>

namespace tranca::testing {
namespace {

class CoreLocks : public redis_fixture {
protected:
    client redis{server.url()};
    tranca::connection core{server.url()};
};

TEST_F(CoreLocks, AndAMutexExcludeEachOther) {
    const mutex managed{redis, "b"};
    const auto check = [&](const tranca::acquirable& lock) {
        auto ours = lock.acquire();
        EXPECT_TRUE(managed.try_acquire().empty());
        ours.release();
        const auto theirs = managed.acquire();
        EXPECT_TRUE(lock.try_acquire().empty());
    };
    check(fenced_lock{core, "b"});
    check(multi_lock{core, {"a", "b"}});
}

// Threads that share a client pass a mutex on locally, with tokens between those that the server issues.
TEST_F(CoreLocks, IssueFencingTokensInSequenceWithAMutex) {
    for (const std::string name : {"plain", "{tag}name"}) {
        // An ID ahead of the clock shows that both use this stream, and not merely the same clock.
        const auto ahead = std::to_string(std::stoull(core.command("TIME")[0].text()) * 1'000 + 20'000) + "-0";
        core.command("XADD", helper_key("lock:" + name, "fences"), "MAXLEN", 0, ahead, "f", 1);
        std::atomic<std::uint64_t> last{fence_of(ahead)};
        const auto take_turns = [&](const auto& lock) {
            for (int round = 0; round < 40; ++round) {
                {
                    const auto held = lock.acquire();
                    EXPECT_LT(last.exchange(held.fence().value()), held.fence().value());
                    std::this_thread::sleep_for(1ms);
                }
                std::this_thread::sleep_for(milliseconds{round % 5});
            }
        };
        std::vector<std::jthread> threads;
        for (int pair = 0; pair < 2; ++pair) {
            threads.emplace_back([&] { take_turns(mutex{redis, name}); });
            threads.emplace_back([&] { take_turns(fenced_lock{core, name}); });
        }
    }
}

}  // namespace
}  // namespace tranca::testing
