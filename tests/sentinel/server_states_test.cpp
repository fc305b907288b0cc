// A master that is not well, and not dead to the sentinels: what passes is waited out where it is.
#include "sentinel/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

class SentinelStates : public sentinel_fixture {
protected:
    void SetUp() override {
        sentinel_fixture::SetUp();
        call_dead_after(std::chrono::minutes{1});
    }
    void TearDown() override { call_dead_after(300ms); }

    void call_dead_after(milliseconds silence) {
        for (std::size_t i = 0; i < sentinel_set::size; ++i)
            set.ask(i, {"SENTINEL", "SET", std::string{sentinel_set::name}, "down-after-milliseconds",
                        std::to_string(silence.count())});
    }
};

TEST_F(SentinelStates, OfAMasterThatRefusesAreWaitedOut) {
    client redis{url + "&client_name=to-be-killed"};
    const mutex lock{redis, "thing"};
    EXPECT_TRUE(lock.try_acquire());
    auto& master = set.master();
    for (auto* const begin : {no_replicas, out_of_memory, loading}) {
        auto state = begin(master);
        EXPECT_TRUE(thrown_by([&] { return lock.try_acquire(); }).value().temporary());
        const auto ending = call_after(100ms, [&] { state.end(); });  // how long it lasts
        EXPECT_TRUE(lock.try_acquire_for(30s));
        EXPECT_EQ(redis.server().port, master.port());
    }
}

}  // namespace
}  // namespace tranca::testing
