// Tests that the benchmarks detect mutual exclusion violations, and inconsistent money or items in the marketplace.

#include <gmock/gmock.h>

#include <stdexcept>

#include "support/deadline.hpp"
#include "support/market.hpp"
#include "support/raw_hiredis.hpp"
#include "support/redis_server.hpp"
#include "support/workload.hpp"

namespace tranca::bench {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

struct no_stopwatch final : stopwatch {
    void start() override {}
    void stop() override {}
};

struct broken_lock final : lock {
    void acquire() override {}
    bool release() override { return true; }
};

lock_factory make_broken_client(const client_settings&) {
    return [](const std::string&) { return std::make_unique<broken_lock>(); };
}

class Workload : public ::testing::Test {
protected:
    outcome run(const workload& spec, const library& subject) {
        no_stopwatch timer;
        return run_workload({spec, {tranca::connection_options::parse(server_.url())}, "test:"}, subject, timer);
    }

    // Retries because the scheduler may happen to run the threads sequentially, in which case nothing overlaps.
    bool finds_overlaps(const workload& spec) {
        return testing::eventually(60s, [&] { return run(spec, {"broken", make_broken_client}).overlaps > 0; });
    }

private:
    testing::redis_server server_;
};

TEST_F(Workload, CyclesDetectMutualExclusionViolation) {
    EXPECT_TRUE(finds_overlaps({.threads = 4, .section = 10us, .operations = 2000}));
}

TEST_F(Workload, TurnsDetectAReaderBesideTheOnlyWriter) {
    EXPECT_TRUE(finds_overlaps(
        {.kind = pattern::turns, .threads = 4, .section = 2ms, .operations = 10, .type = lock_type::read_write}));
}

TEST_F(Workload, HandOversDetectMutualExclusionViolation) {
    EXPECT_TRUE(finds_overlaps({.kind = pattern::hand_overs, .operations = 10}));
}

TEST_F(Workload, CompletesExactlyTheRequestedOperations) {
    const auto result = run({.threads = 4, .section = 10us, .operations = 401}, raw_hiredis<wake_list_lock>());
    EXPECT_EQ(result.overlaps, 0);
    EXPECT_EQ(result.latencies_us.size(), 401U);
    EXPECT_GT(result.max_per_thread, 100);
    EXPECT_LE(result.min_per_thread, 100);
}

// A market in which two items were listed, and one of them was bought.
class MarketAudit : public ::testing::Test {
protected:
    void SetUp() override {
        seller_.list_item();
        seller_.list_item();
        ASSERT_EQ(buyer_.buy("seller-0.seller"), trader::purchase::done);
        ASSERT_NO_THROW(audit());
    }

    void audit() { audit_market(redis_, keys_, {seller_.record(), buyer_.record()}); }

    void expect_violation(const char* text) {
        EXPECT_THAT([this] { audit(); }, ThrowsMessage<std::runtime_error>(HasSubstr(text)));
    }

    testing::redis_server server_;
    tranca::connection_options where_ =
        tranca::connection_options::parse(server_.url() + "?command_timeout=30s&connect_timeout=30s");
    tranca::connection redis_{where_};
    market_keys keys_{"test:"};
    trader seller_{where_, keys_, protection::watch, "seller"};
    trader buyer_{where_, keys_, protection::item_lock, "buyer"};
};

TEST_F(MarketAudit, DetectsChangeInTotalFunds) {
    redis_.command({"HINCRBY", keys_.account("seller"), "funds", "1"});
    expect_violation("funds has changed by 1");
}

TEST_F(MarketAudit, DetectsSoldItemThatIsStillListed) {
    redis_.command({"ZADD", keys_.market(), "1", "seller-0.seller"});
    expect_violation("seller-0 is in two places");
}

TEST_F(MarketAudit, DetectsMissingItem) {
    redis_.command({"ZREM", keys_.market(), "seller-1.seller"});
    expect_violation("1 items are missing");
}

TEST_F(MarketAudit, DetectsItemMovedWithoutTrade) {
    redis_.command({"SMOVE", keys_.inventory("seller"), keys_.inventory("buyer"), "seller-2"});
    expect_violation("does not match its trades");
}

}  // namespace
}  // namespace tranca::bench
