// Tests grants that WAITAOF must confirm as persisted. If the server cannot confirm a grant, the lock is released.

namespace tranca::testing {
namespace {

[[nodiscard]] mutex on_disk(const client& redis, std::int64_t replicas) {
    return {redis,
            "thing",
            {.ttl = 30s, .fencing = fencing::off, .replicas = {.count = replicas, .within = 10s, .on_disk = true}}};
}

TEST(OnDisk, GrantDependsOnTheReplyToWaitaof) {
    struct reply {
        int here, replicas, wanted;
        std::string failure;
    };
    const std::vector<reply> replies{{1, 2, 2, ""},
                                     {1, 2, 1, ""},
                                     {1, 0, 0, ""},
                                     {0, 1, 1, "not on the server's disk"},
                                     {1, 0, 1, "0 of 1 replicas"}};
    for (const auto& [here, replicas, wanted, text] : replies) {
        SCOPED_TRACE(std::to_string(here) + " and " + std::to_string(replicas) + " of " + std::to_string(wanted));
        const auto disks = "*2\r\n:" + std::to_string(here) + "\r\n:" + std::to_string(replicas) + "\r\n";
        fake_server server{after_handshake([&](const seen_command& command) -> fake_reply {
            if (named("SET")(command)) return {.bytes = "+OK\r\n"};
            return {.bytes = named("WAITAOF")(command) ? disks : ":1\r\n"};
        })};
        const client redis{server.url()};
        guard held;
        const auto failure = thrown_by([&, wanted = wanted] { held = on_disk(redis, wanted).try_acquire(); });
        EXPECT_EQ(server.commands(matching_regex("^WAITAOF 1 " + std::to_string(wanted) + " 10000$")), 1u);
        EXPECT_EQ(failure.has_value(), !text.empty());
        EXPECT_EQ(held.replicas(), failure ? 0 : replicas);
        if (!failure) continue;
        EXPECT_EQ(failure->reason(), errc::too_few_replicas);
        EXPECT_FALSE(failure->in_doubt());
        EXPECT_THAT(failure->what(), HasSubstr(text));
    }
}

// Before Redis 7.2, the acquire fails in the same way because WAITAOF does not exist.
TEST(OnDisk, FailsWithoutAnAppendOnlyFile) {
    replica_pair pair;
    const client redis{pair.url()};
    const auto lock = on_disk(redis, 1);
    for (const auto wait : {0s, 10s}) {
        const auto failure = error_of([&] { return lock.try_acquire_for(wait); });
        EXPECT_EQ(failure.reason(), errc::server) << failure.what();
        EXPECT_THAT(failure.what(), HasSubstr("WAITAOF"));
        EXPECT_FALSE(failure.in_doubt());
        EXPECT_EQ(pair.master().raw().exists("lock:thing"), 0);
    }
}

TEST(OnDisk, SurvivesAReplicaCrash) {
    replica_pair pair;
    if (pair.master().checked_command({"COMMAND", "INFO", "WAITAOF"})[0].items.empty())
        GTEST_SKIP() << "the server has no WAITAOF";
    for (auto* const server : {&pair.master(), &pair.replica()})
        server->checked_command({"CONFIG", "SET", "appendonly", "yes"});
    const client redis{pair.url()};
    const auto held = on_disk(redis, 1).try_acquire();
    EXPECT_EQ(held.replicas(), 1);
    pair.replica().sigkill();
    pair.replica().start_again({"--appendonly", "yes"});
    EXPECT_EQ(pair.replica().raw().exists("lock:thing"), 1);
}

}  // namespace
}  // namespace tranca::testing
