// Requests that share a pipeline because all contexts are busy. The merge gate also runs these under ThreadSanitizer.
#include <tranca/detail/session/batching_pool.hpp>

#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

class Batch : public library_fixture {
protected:
    template <class Work>
    [[nodiscard]] static auto start_each(int count, Work work) {
        std::vector<checked_future<std::invoke_result_t<Work, int>>> results;
        for (int i = 0; i < count; ++i)
            results.push_back(in_background(work, i));
        std::this_thread::sleep_for(200ms);  // Until all of them wait.
        return results;
    }

    /// Makes a request, and keeps its context busy until forward_held() is called.
    [[nodiscard]] static joining_thread occupy(tcp_proxy& through, std::function<void()> echo) {
        through.hold_reply("ECHO");
        joining_thread thread{[echo = std::move(echo)] { static_cast<void>(thrown_by(echo)); }};
        EXPECT_TRUE(through.wait_until_held(generous_timeout));
        return thread;
    }
    [[nodiscard]] joining_thread occupy(session& pool) {
        return occupy(proxy, [&pool] { pool.command({"ECHO", "x"}); });
    }

    /// Returns how many commands are in the first pipeline of four threads that have waited for the only context.
    [[nodiscard]] static std::size_t pipeline_size(tcp_proxy& through, const connection& single,
                                                   const std::function<void(int)>& work) {
        const auto occupant = occupy(through, [&] { single.command({"ECHO", "x"}); });
        const auto threads = start_each(4, work);
        through.forget_commands();
        through.delay_replies(500ms);
        through.forward_held();
        std::this_thread::sleep_for(250ms);
        const auto size = through.commands().size();
        through.pass();
        return size;
    }

    [[nodiscard]] static connection_options limited(const address& where, int contexts,
                                                    milliseconds timeout = generous_timeout) {
        auto options = options_for(where, timeout);
        options.max_connections = contexts;
        return options;
    }

    static reply claim(session& pool, int number) {
        const auto key = "key" + std::to_string(number);
        return pool.command({"SET", key, "owner", "NX"}, {[key] { return command_list{{"DEL", key}}; }, true});
    }
};

TEST_F(Batch, HasOnlyClaimsAndReleases) {
    const connection single{limited(proxy.where(), 1)};
    const auto size_of = [&](const std::function<void(int)>& work) { return pipeline_size(proxy, single, work); };
    std::map<int, guard> guards;
    for (int i = 0; i < 4; ++i)
        guards[i] = px_lock{single, "held" + std::to_string(i)}.acquire();
    const auto name = [](int i) { return "free" + std::to_string(i); };
    clock_semaphore{single, "permits", 4}.acquire().release();  // Checks the permissions.

    EXPECT_EQ(size_of([&](int i) { px_lock{single, name(i)}.acquire().release(); }), 4U);
    EXPECT_EQ(size_of([&](int i) { fenced_lock{single, name(i)}.acquire().release(); }), 4U);
    EXPECT_EQ(size_of([&](int i) { naive_lock{single, name(i)}.acquire().release(); }), 1U);
    EXPECT_EQ(size_of([&](int i) { px_lock{single, name(i)}.reading({{"GET", "a"}}).acquire().release(); }), 1U);
    EXPECT_EQ(size_of([&](int i) { single.command({"SET", "a", i}); }), 1U);
    EXPECT_EQ(size_of([&](int i) { EXPECT_TRUE(guards.at(i).extend()); }), 1U);
    EXPECT_EQ(size_of([&](int i) { guards.at(i).transaction({{"INCR", "a"}}); }), 1U);
    EXPECT_EQ(size_of([&](int i) { EXPECT_EQ(guards.at(i).release(), release_result::released); }), 4U);

    const auto size = size_of([&](int i) { clock_semaphore{single, name(i), 1}.acquire().release(); });
    EXPECT_EQ(size, 5U) << "MULTI, three commands and EXEC";
}

TEST_F(Batch, IsNotFormedOnAUnixSocketOrAFactory) {
    tcp_proxy local{server.tcp(), transport::unix_socket};
    const connection on_socket{limited(local.where(), 1)};
    const connection on_factory{[&] { return plain_context(proxy.where()).release(); }};
    for (const auto& [through, single] : {std::pair{&local, &on_socket}, {&proxy, &on_factory}}) {
        const auto use = [own = single](int i) { px_lock{*own, std::to_string(i)}.acquire().release(); };
        use(0);
        EXPECT_EQ(pipeline_size(*through, *single, use), 1U);
    }
}

TEST_F(Batch, GivesEachThreadItsOwnReply) {
    const connection shared{limited(proxy.where(), 2)};
    for (int i = 0; i < 200; i += 3)
        raw.set("lock:" + std::to_string(i), "another");
    proxy.delay_replies(5ms);
    const auto threads = start_each(200, [&](int i) {
        for (int round = 0; round < 5; ++round) {
            auto held = px_lock{shared, std::to_string(i)}.try_acquire();
            EXPECT_EQ(held.release(), i % 3 == 0 ? release_result::not_held : release_result::released);
        }
    });
}

// A sharding proxy forwards the rejection of one shard, after another has granted a lock.
TEST_F(Batch, IsInDoubtAsAWholeAfterAnyFailure) {
    const fake_server sharded{[claims = 0](const seen_command& command) mutable {
        if (command.arguments.front() != "SET") return fake_reply{"+OK\r\n", ending::keep_open, 500ms};
        return fake_reply{++claims == 3 ? "-ERR max number of clients reached\r\n" : "+OK\r\n"};
    }};
    batching_pool pool{limited(sharded.where(), 1)};
    const auto occupant = start_each(1, [&](int) { pool.command({"ECHO", "x"}); });
    for (auto& each : start_each(4, [&](int i) { return error_of([&] { return claim(pool, i); }); }))
        EXPECT_TRUE(each.get().in_doubt());
}

TEST_F(Batch, IsTakenBackWithinSixteenKilobytes) {
    const connection single{limited(proxy.where(), 1, 1s)};
    px_lock{single, "first"}.acquire().release();
    const auto occupant = occupy(proxy, [&] { single.command({"ECHO", "x"}); });
    auto threads = start_each(128, [&](int i) {
        static_cast<void>(thrown_by([&] { return px_lock{single, std::to_string(i)}.try_acquire(); }));
    });
    proxy.forget_commands();
    proxy.delay_replies(60'000ms, nth(1, "SET"));
    proxy.forward_held();
    threads.clear();

    std::map<std::string, int> counts;
    std::size_t bytes = 0;
    for (const auto& each : proxy.commands()) {
        if (each.connection != 1) continue;
        ++counts[each.arguments.front()];
        for (const auto& word : each.arguments)
            bytes += word.size() + std::to_string(word.size()).size() + 5;
        bytes += 4;
    }
    EXPECT_GT(counts["SET"], 20);
    EXPECT_EQ(counts["EVAL"], counts["SET"]);
    EXPECT_LE(bytes, 16U * 1'024);
}

TEST_F(Batch, DoesNotWaitForItsFirstThreadToConnect) {
    auto options = limited(proxy.where(), 3);
    options.fetch_password = [count = std::make_shared<int>(0)] {
        ++*count;
        std::this_thread::sleep_for(*count == 1 ? 0s : *count == 2 ? 1s : 8s);
        return std::string{};
    };
    batching_pool pool{options};
    const auto occupant = occupy(pool);
    proxy.delay_replies(1'000ms, "TIME");
    const auto second_opening = start_each(1, [&](int) { pool.command({"TIME"}); });
    const auto first = start_each(1, [&](int) { claim(pool, 9); });  // Will open the third context.
    for (auto& each : start_each(3, [&](int i) { claim(pool, i); }))
        EXPECT_EQ(each.wait_for(4s), std::future_status::ready);
    EXPECT_EQ(first.front().wait_for(0s), std::future_status::timeout);
    proxy.forward_held();
    first.front().wait();
    EXPECT_EQ(raw.exists("key9"), 1) << "it has sent its own request";
}

TEST_F(Batch, LeavesEachRequestItsOwnTimeIfItIsNotSent) {
    batching_pool pool{limited(proxy.where(), 1, 2s)};
    pool.command({"PING"});
    proxy.delay_replies(1'700ms, "ECHO");
    const auto occupants = start_each(2, [&](int) { pool.command({"ECHO", "x"}); });  // Until 3.4 s.
    const auto failure_of = [&](int i) { return thrown_by([&] { return claim(pool, i); }); };
    auto first = start_each(1, failure_of);  // From 0.2 s until 2.2 s.
    std::this_thread::sleep_for(500ms);
    auto early = start_each(1, failure_of);  // From 0.9 s until 2.9 s.
    std::this_thread::sleep_for(800ms);
    auto late = start_each(1, failure_of);  // From 1.9 s until 3.9 s.
    EXPECT_FALSE(first.front().get().value().in_doubt());
    EXPECT_FALSE(early.front().get().value().in_doubt());
    EXPECT_FALSE(late.front().get());
}

// This always passes if the order is right. If it is wrong, a woken thread has to win a race for the test to fail.
TEST_F(Batch, LeavesNoStaleContextForItsRetries) {
    batching_pool pool{limited(proxy.where(), 2)};
    proxy.delay_replies(500ms, "ECHO");
    const auto occupants = start_each(2, [&](int) { pool.command({"ECHO", "x"}); });
    proxy.hold("SET");
    auto threads = start_each(32, [&](int i) {
        EXPECT_THROW(claim(pool, i), error);
        pool.command({"TIME"});
    });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    std::this_thread::sleep_for(200ms);
    proxy.reset_held();
    threads.clear();
    for (const auto& each : proxy.commands())
        EXPECT_TRUE(each.arguments.front() != "TIME" || each.connection > 2);
}

// After an outage, thousands of them could otherwise keep a renewal from getting a context in time.
TEST_F(Batch, IncludesTheReleasesThatAreRepeated) {
    const connection single{limited(proxy.where(), 1)};
    std::vector<guard> guards;
    for (int i = 0; i < 32; ++i)
        guards.push_back(px_lock{single, std::to_string(i), {1h}}.acquire());
    auto outage = disk_error(server);
    guards.clear();
    outage.end();
    proxy.delay_replies(100ms);
    EXPECT_TRUE(takes_between(0ms, 2s, [&] {
        start_each(32, [&](int i) {
            EXPECT_TRUE(is_granted(px_lock(single, std::to_string(i)).try_acquire()));
        }).clear();
    }));
}

}  // namespace
}  // namespace tranca::testing
