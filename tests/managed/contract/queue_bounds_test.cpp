// Tests that the work done by one script call does not grow with the length of the queue.
#include "managed/contract/queue_fixture.hpp"

namespace tranca::testing {
namespace {

class QueueBounds : public queue_fixture {
protected:
    static constexpr int dead_count = 1'000;

    /// Adds tickets with ascending scores from `first_score`. By default they have already expired.
    void add_dead_tickets(int first_score, const std::string& text = "1 1 0 ") {
        command_args queue{"ZADD", primitive.queue_key()}, tickets{"HSET", primitive.tickets_key()};
        for (int i = 0; i < dead_count; ++i) {
            const auto owner = std::string{token::generate().text()} + "|1|dead";
            queue.insert(queue.end(), {std::to_string(first_score + i), owner});
            tickets.insert(tickets.end(), {owner, text});
        }
        raw.checked_command(queue);
        raw.checked_command(tickets);
    }

    /// Returns the largest number of commands that a single script call ran.
    [[nodiscard]] static int longest_script(const std::vector<monitored_command>& commands) {
        int longest = 0, current = 0;
        for (const auto& command : commands)
            longest = std::max(longest, current = command.is_from_script ? current + 1 : 0);
        return longest;
    }
};
INSTANTIATE_TEST_SUITE_P(, QueueBounds, ::testing::ValuesIn(queued_primitives()),
                         [](const auto& shown) { return shown.param.title; });

TEST_P(QueueBounds, ReleaseSkipsDeadTicketsInSeveralScripts) {
    auto held = hold();
    waiting_client next{server.url(), primitive};
    ASSERT_TRUE(wait_until_subscribed(1));
    add_dead_tickets(-dead_count);
    monitor_reader monitor{server};
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(next.is_granted_within(generous_timeout));
    const auto commands = monitor.take();
    EXPECT_LT(longest_script(commands), dead_count / 2);
    std::set<std::vector<std::string>> seen;
    const auto is_repeated = [&](const monitored_command& command) {
        return command.name() == "EVALSHA" && !seen.insert(command.arguments).second;
    };
    EXPECT_TRUE(std::ranges::any_of(commands, is_repeated)) << "the releaser has not continued the handover";
}

TEST_P(QueueBounds, WaiterRemovesTheDeadTicketsBehindIt) {
    const auto held = hold();
    const waiting_client next{server.url(), primitive, brief_ttl};
    ASSERT_TRUE(wait_until_subscribed(1));
    monitor_reader monitor{server};
    add_dead_tickets(1'000);
    EXPECT_TRUE(eventually(generous_timeout, [&] {
        return raw.checked_command({"ZCARD", primitive.queue_key()}) == 1;
    }));
    EXPECT_EQ(tickets_on(raw).size(), 1U);
    EXPECT_LT(longest_script(monitor.take()), dead_count / 2);
}

TEST_P(QueueBounds, WaiterRemovesTheTicketsOfAKilledClientBeforeTheyExpire) {
    const auto held = hold();
    const waiting_client next{server.url(), primitive, brief_ttl};
    ASSERT_TRUE(wait_until_subscribed(1));
    const auto expiry = std::chrono::system_clock::now() + 5s;
    add_dead_tickets(1'000, std::to_string(expiry.time_since_epoch() / 1ms) + " 1 0 tranca:nobody");
    EXPECT_TRUE(eventually(4'900ms, [&] {
        return raw.checked_command({"ZCARD", primitive.queue_key()}).integer < dead_count;
    }));
}

// The releasing client is disconnected after its first script call.
TEST_P(QueueBounds, UnfinishedHandOverIsNotOvertakenAndTheWaiterFinishesIt) {
    tcp_proxy proxy{server.tcp()};
    const client releaser{proxy.url()};
    auto held = async::guard{primitive.make(releaser, {.ttl = 60s}).acquire()};
    waiting_client next{server.url(), primitive};
    ASSERT_TRUE(wait_until_subscribed(1));
    add_dead_tickets(-dead_count);
    proxy.black_hole(direction::to_client);
    held.release();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return tickets_on(raw).size() < dead_count; }));
    proxy.refuse_connections();
    proxy.reset_connections();
    EXPECT_TRUE(make().try_acquire().empty());
    EXPECT_TRUE(next.is_granted_within(generous_timeout));
}

}  // namespace
}  // namespace tranca::testing
