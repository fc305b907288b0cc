// What a quorum sends to a master that has fallen behind. redlock_test.cpp tests the same code with real servers.
#include <tranca/detail/quorum/link_policy.hpp>

#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

class LinkPolicy : public ::testing::Test {
protected:
    /// Queues a request for the first of three masters.
    std::shared_ptr<ballot> post(request_kind kind, const std::string& owner) {
        auto posted = std::make_shared<ballot>(quorum_request{kind, reply_format::flag, owner, {}}, 3U);
        policy.post(posted);
        return posted;
    }

    static void let_the_other_masters_agree(ballot& posted) {
        posted.record(1, vote::yes);
        posted.record(2, vote::yes);
    }

    link_policy policy{0};
};

TEST_F(LinkPolicy, SendsNeitherAQueuedClaimNorItsReleaseButVotesOnBoth) {
    const auto unrelated = post(request_kind::claim, "other");
    const auto claim = post(request_kind::claim, "owner");
    const auto release = post(request_kind::release, "owner");
    EXPECT_THAT(policy.take_pipeline({}), ElementsAre(unrelated));
    EXPECT_EQ(claim->result.votes[0], vote::failed);
    EXPECT_EQ(release->result.votes[0], vote::no);
}

TEST_F(LinkPolicy, GivesEachRequestOfAPipelineItsOwnReply) {
    const auto flag = [](int value) {
        const auto answer = std::make_shared<redisReply>();
        answer->type = REDIS_REPLY_INTEGER;
        answer->integer = value;
        return reply{answer};
    };
    const auto granted = post(request_kind::claim, "first");
    const auto denied = post(request_kind::claim, "second");
    policy.on_replies(policy.take_pipeline({}), {flag(1), flag(0)}, {});
    EXPECT_EQ(granted->result.votes[0], vote::yes);
    EXPECT_EQ(denied->result.votes[0], vote::no);
}

TEST_F(LinkPolicy, DropsOnlyQueriesOnceAMajorityHasAnswered) {
    const auto release = post(request_kind::release, "owner");
    let_the_other_masters_agree(*release);
    let_the_other_masters_agree(*post(request_kind::query, ""));
    const auto open = post(request_kind::query, "");
    const auto latest = post(request_kind::query, "");
    EXPECT_THAT(policy.take_pipeline({}), ElementsAre(release, open, latest));
}

TEST_F(LinkPolicy, FailsARequestIfItsQueueIsFull) {
    for (int i = 0; i < 10'000; ++i)
        ASSERT_EQ(post(request_kind::upkeep, "owner")->result.votes[0], vote::pending);
    EXPECT_EQ(post(request_kind::upkeep, "owner")->result.votes[0], vote::failed);
}

TEST_F(LinkPolicy, DoesNotRepeatARestoreThatWasNotAnswered) {
    const auto restore = post(request_kind::restore, "owner");
    ASSERT_THAT(policy.take_pipeline({}), ElementsAre(restore));
    policy.on_silence({restore}, doubtful(errc::timeout), {});
    EXPECT_FALSE(policy.next_send());
}

}  // namespace
}  // namespace tranca::testing
