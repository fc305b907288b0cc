// Tests which errors are retried, and how a stream ID is converted to a fencing token.
#include <tranca/managed/detail/runtime/broadcast.hpp>

namespace tranca::managed::detail {
namespace {

TEST(Failure, TemporaryErrorsAreRetried) {
    for (int code = 1; code <= static_cast<int>(errc::unavailable); ++code)
        if (is_server_state(static_cast<errc>(code))) {
            EXPECT_NE(remedy_for(static_cast<errc>(code)), remedy::give_up) << code;
            EXPECT_GT(retry_delay(static_cast<errc>(code)), milliseconds{0}) << code;
        }
}

TEST(Failure, PermanentErrorsAreNotRetried) {
    for (const auto code :
         {errc::invalid_argument, errc::authentication, errc::no_permission, errc::wrong_type, errc::protocol,
          errc::server, errc::stopped, errc::forked, errc::limit_differs, errc::tls_failed})
        EXPECT_EQ(remedy_for(code), remedy::give_up) << make_error_code(code).message();
}

TEST(Failure, ConnectionErrorsReconnectAndRedirectsAreFollowed) {
    for (const auto code : {errc::connection_lost, errc::timeout, errc::connect_failed, errc::read_only})
        EXPECT_EQ(remedy_for(code), remedy::reconnect) << make_error_code(code).message();
    for (const auto code : {errc::moved, errc::ask})
        EXPECT_EQ(remedy_for(code), remedy::redirect);
}

TEST(RetryPolicy, RetriesImmediatelyThenBacksOffUntilDeadline) {
    const clock::time_point now{};
    retry_policy retries{.deadline = now + milliseconds{100}};
    for (const int pause : {0, 40, 80, 100})
        EXPECT_EQ(retries.on_failure(errc::connection_lost, true, now), now + milliseconds{pause});
    EXPECT_FALSE(retries.on_failure(errc::loading, true, retries.deadline));
    retries.on_success();
    EXPECT_EQ(retries.on_failure(errc::moved, true, retries.deadline), retries.deadline);
    EXPECT_FALSE(retries.on_failure(errc::moved, true, retries.deadline))
        << "the transport has already followed the redirect";
    retries.on_success();
    EXPECT_EQ(retries.on_failure(errc::connection_lost, true, now), now);
    EXPECT_FALSE(retries.on_failure(errc::no_permission, true, now));
}

TEST(RetryPolicy, AbortsUnboundedWaitOnlyIfServerWasNeverReached) {
    const clock::time_point now{};
    retry_policy retries{clock::time_point::max()};
    EXPECT_FALSE(retries.on_failure(errc::connect_failed, false, now));
    for (const int hours : {0, 1, 1'000})
        EXPECT_TRUE(retries.on_failure(errc::timeout, true, now + std::chrono::hours{hours}));
}

// A timeout on one server must not hide a permanent error on the others.
TEST(Tally, ReportsWhyNoMajorityIsPossible) {
    tally votes{.keys = 3, .needed = 2};
    votes.add(error{errc::no_permission, ""});
    votes.add(error{errc::timeout, ""});
    EXPECT_EQ(votes.failure->reason(), errc::timeout);
    votes.add(error{errc::no_permission, ""});
    EXPECT_EQ(votes.failure->reason(), errc::no_permission);
    tally silent{.keys = 3, .needed = 2};
    silent.add(ownership::ours);
    silent.add(error{errc::connection_lost, ""});
    silent.add(error{errc::connect_failed, ""});
    EXPECT_EQ(silent.failure->reason(), errc::connection_lost) << "a dead server must not prevent the retry";
}

TEST(Fence, GrowsWithTheStreamIdAndLeavesRoomForHandOvers) {
    const auto first = fence_of("1766213671000-0");
    EXPECT_EQ(first % fences_per_grant, 0u);
    EXPECT_EQ(fence_of("1766213671000-1"), first + fences_per_grant);
    EXPECT_EQ(fence_of("1766213671001-0"), first + fences_per_grant * grants_per_millisecond);
    EXPECT_GT(fence_of("1766213671001-0"), fence_of("1766213671000-63"));
}

TEST(Fence, FitsIn53BitsUntil2080) {
    EXPECT_LT(fence_of("3500000000000-63"), std::uint64_t{1} << 53) << "in the year 2080";
}

TEST(Fence, IsZeroAfter64IdsInAMillisecond) { EXPECT_EQ(fence_of("1766213671000-64"), 0u); }

TEST(Fence, RejectsInvalidStreamId) {
    for (const std::string text : {"", "1766213671000", "1766213671000-", "-1", "1766213671000-x", "1766213671000-1 ",
                                   "x-1", "1766213671000-99999999999999999999", "99999999999999999999-1", "5-1"})
        EXPECT_THROW(static_cast<void>(fence_of(text)), error) << text;
}

}  // namespace
}  // namespace tranca::managed::detail
