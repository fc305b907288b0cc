// Runs examples/bill_once.cpp, whose code the README shows, with one fault at each of its requests.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

#ifdef TRANCA_EXAMPLES
class BillOnce : public ::testing::Test {
protected:
    [[nodiscard]] static process start(const std::string& url, const std::string& order) {
        return process::start({TRANCA_EXAMPLES "/bill_once", url, order});
    }

    [[nodiscard]] static std::optional<exit_status> bill(const std::string& url, const std::string& order) {
        return start(url, order).wait(2min);
    }

    /// For each request of an undisturbed run, starts a worker for order A, holds back that request or its reply, and
    /// calls `inject`, which also has to let a rival bill order B.
    void at_each_request(direction flow, const std::function<void(process& worker)>& inject) {
        ASSERT_EQ(bill(proxy.url(), "A"), exited(0));
        const auto requests = proxy.commands();
        ASSERT_GE(requests.size(), 4U) << "an acquire, two reads and a commit";
        for (std::size_t number = 1; number <= requests.size(); ++number) {
            SCOPED_TRACE("request " + std::to_string(number) + ", " + requests[number - 1].arguments[0]);
            server.clear();
            proxy.hold(nth(number, any_command()), flow);
            auto worker = start(proxy.url(), "A");
            ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
            inject(worker);
            EXPECT_EQ(worker.wait(2min), exited(0));
            expect_one_invoice_each();
        }
    }

    void bill_rival_order() { EXPECT_EQ(bill(server.url(), "B"), exited(0)); }

    void expect_one_invoice_each() {
        const auto number_of = [&](const std::string& order) {
            return server.command({"GET", "{invoices}:order:" + order}).text;
        };
        EXPECT_EQ((std::set{number_of("A"), number_of("B")}), (std::set{"1"s, "2"s}));
        EXPECT_EQ(server.command({"GET", "{invoices}:last"}), "2");
    }

    redis_server server{{{"--appendonly", "yes", "--appendfsync", "always"}}};
    tcp_proxy proxy{server.tcp()};
};

TEST_F(BillOnce, SurvivesAStallAtEachRequest) {
    for (const auto stall : {3s, 6s}) {
        server.clear();
        proxy.forget_commands();
        at_each_request(direction::to_server, [&](process&) {
            server.freeze();
            proxy.forward_held();
            std::this_thread::sleep_for(stall);
            server.resume();
            bill_rival_order();
        });
    }
}

TEST_F(BillOnce, SurvivesALostReplyToEachRequest) {
    at_each_request(direction::to_client, [&](process&) {
        proxy.reset_held();
        bill_rival_order();
    });
}

TEST_F(BillOnce, SurvivesEachRequestArrivingAfterItsRetry) {
    at_each_request(direction::to_server, [&](process&) {
        EXPECT_TRUE(eventually(1min, [&] { return server.command({"EXISTS", "{invoices}:order:A"}) == 1; }));
        bill_rival_order();
        proxy.forward_held();
        std::this_thread::sleep_for(1s);
    });
}

TEST_F(BillOnce, SurvivesAPauseBeyondItsTtlAtEachRequest) {
    at_each_request(direction::to_client, [&](process& worker) {
        worker.freeze();
        proxy.forward_held();
        std::this_thread::sleep_for(11s);
        bill_rival_order();
        worker.resume();
    });
}

TEST_F(BillOnce, CanBeStartedAgainAfterItIsKilledAtEachRequest) {
    at_each_request(direction::to_client, [&](process& worker) {
        worker.sigkill();
        proxy.reset_held();
        bill_rival_order();
        worker = start(proxy.url(), "A");
    });
}

TEST_F(BillOnce, SurvivesARestartOfRedisAtEachRequest) {
    at_each_request(direction::to_client, [&](process&) {
        server.sigkill();
        proxy.refuse_connections();
        proxy.reset_held();
        std::this_thread::sleep_for(2s);
        server.start_again();
        proxy.accept_connections();
        bill_rival_order();
    });
}

TEST_F(BillOnce, GivesUpIfRedisStaysAway) {
    server.sigkill();
    EXPECT_EQ(bill(server.url(), "A"), exited(1));
}

TEST_F(BillOnce, GivesUpIfRedisGoesAwayWhileTheLockIsBusy) {
    server.checked_command({"SET", "lock:{invoices}", "a rival"});
    auto worker = start(server.url(), "A");
    EXPECT_EQ(worker.wait(2s), std::nullopt);
    server.sigkill();
    EXPECT_EQ(worker.wait(2min), exited(1));
}

TEST_F(BillOnce, RetriesIfTheLockIsBusyForLongerThanOneWait) {
    server.checked_command({"SET", "lock:{invoices}", "a rival", "EX", "20"});
    EXPECT_EQ(bill(server.url(), "A"), exited(0));
    EXPECT_EQ(server.command({"GET", "{invoices}:order:A"}), "1");
}

TEST_F(BillOnce, LeavesNoGapInItsNumbersIfItsCommitIsRejected) {
    server.checked_command({"ACL", "SETUSER", "default", "-mset"});
    EXPECT_EQ(bill(server.url(), "A"), exited(1));
    server.checked_command({"ACL", "SETUSER", "default", "+mset"});
    EXPECT_EQ(bill(server.url(), "A"), exited(0));
    bill_rival_order();
    expect_one_invoice_each();
}
#else
TEST(BillOnce, AllTests) { GTEST_SKIP() << "this build has no examples, unlike that of a plain `tests/run`"; }
#endif

}  // namespace
}  // namespace tranca::testing
