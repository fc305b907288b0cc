// Checks that docs/managed/format.md matches the library, by sharing a lock with a Python client
// based only on that page.
#include <cstdio>

namespace tranca::testing {
namespace {

// A process that waits for "lock:thing" and prints its fencing token once it holds the lock.
class python_client {
public:
    python_client(redis_server& server, const std::string& options)
        : raw_(server.raw()),
          output_(::popen(fmt::format("timeout 60 python3 '{}' {} lock:thing {}", TRANCA_FORMAT_CLIENT,
                                      endpoint::parse(server.url()).port, options)
                              .c_str(),
                          "r"),
                  ::pclose) {}

    /// Waits for the grant, which must arrive as a Pub/Sub notification, and returns the fencing token.
    [[nodiscard]] std::uint64_t fence() {
        std::array<char, 100> line{};
        EXPECT_NE(std::fgets(line.data(), line.size(), output_.get()), nullptr);
        EXPECT_THAT(line.data(), HasSubstr("notification"));
        return std::strtoull(line.data(), nullptr, 10);
    }

    /// Tells the process to release the lock, and returns its exit status.
    int release() {
        raw_.set("lock:thing:end", "1", 60s);
        return ::pclose(output_.release());
    }

private:
    raw_client raw_;
    std::unique_ptr<std::FILE, int (*)(std::FILE*)> output_;
};

class Format : public redis_fixture, public ::testing::WithParamInterface<std::string> {
protected:
    [[nodiscard]] std::future<guard> queue_up() {
        return std::async(std::launch::async, [this] { return lock.try_acquire_for(60s); });
    }
    [[nodiscard]] bool has_waiters(std::int64_t count) {
        return eventually(30s, [&] { return lock.inspect().waiters == count; });
    }

    const client redis{server.url()};
    const mutex lock{redis, "thing", {.fairness = fairness::strict}};
};
INSTANTIATE_TEST_SUITE_P(, Format, ::testing::Values("", "--extra-fields"), [](const auto& test_case) {
    return test_case.param.empty() ? "plain" : "with_unknown_fields";
});

TEST_P(Format, PythonClientSharesFifoQueueAndFencingTokens) {
    auto first = lock.acquire();
    python_client second{server, GetParam()};
    ASSERT_TRUE(has_waiters(1));
    auto third = queue_up();
    ASSERT_TRUE(has_waiters(2));
    python_client fourth{server, GetParam()};
    ASSERT_TRUE(has_waiters(3));

    first.release();
    const auto second_fence = second.fence();
    EXPECT_GT(second_fence, first.fence());
    EXPECT_EQ(lock.inspect().label(), "python");
    EXPECT_EQ(second.release(), 0);

    auto held = third.get();
    EXPECT_GT(held.fence(), second_fence);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_GT(fourth.fence(), held.fence());
    EXPECT_EQ(fourth.release(), 0);
    EXPECT_FALSE(lock.inspect().held());
}

using UnknownFields = redis_fixture;

TEST_F(UnknownFields, OfTicketsAndOwnersAreIgnoredAndKept) {
    const client redis{server.url()};
    const std::vector<std::tuple<acquirable, std::string, std::string>> locks{
        {mutex{redis, "thing"}, "", "-"},
        {semaphore{redis, "thing", 1}, "permit-", "|1|"},
        {shared_mutex{redis, "other"}, "permit-", "|w|"}};
    for (const auto& [lock, role_prefix, separator] : locks) {
        SCOPED_TRACE(separator);
        auto held = lock.acquire();
        const auto add_waiter = [&, &name = lock.main_key(), &prefix = role_prefix](const std::string& owner,
                                                                                    const std::string& ticket) {
            raw.checked_command({"ZADD", helper_key(name.bytes(), prefix + "queue"), "1", owner});
            raw.checked_command({"HSET", helper_key(name.bytes(), prefix + "tickets"), owner, ticket});
        };
        add_waiter(std::string(token::size, 'a') + separator + "unreadable", "version 2");
        add_waiter(std::string(token::size, 'b') + separator + "later\nx=1|y",
                   std::to_string(wall_time() + 10'000) + " 7 30000  priority=1 more");
        EXPECT_EQ(lock.inspect().waiters, 2);
        EXPECT_EQ(held.release(), release_result::released);
        const auto state = lock.inspect();
        ASSERT_EQ(state.label(), "later");
        EXPECT_TRUE(force_release(redis, state, state.holders.front()));
        EXPECT_FALSE(lock.try_acquire().empty());
    }
}

}  // namespace
}  // namespace tranca::testing
