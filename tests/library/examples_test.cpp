// The examples, each of which runs as a process against the test's server.
#include <set>

#include "library/fixtures/library_fixture.hpp"
#include "support/cluster_fixture.hpp"

namespace tranca::testing {
namespace {

#ifdef TRANCA_EXAMPLES
/// Runs an example to its end, and returns the lines that it has printed.
std::vector<std::string> run_example(const std::string& name, std::vector<std::string> words, int exit_code = 0) {
    words.insert(words.begin(), TRANCA_EXAMPLES "/" + name);
    const temporary_directory directory;
    const auto log = directory.path() / "output";
    auto example = process::start(words, {.output = log});
    EXPECT_EQ(example.wait(1min), exited(exit_code));
    std::ifstream output{log};
    std::vector<std::string> lines;
    for (std::string line; std::getline(output, line);)
        lines.push_back(line);
    return lines;
}

class Examples : public library_fixture {
protected:
    [[nodiscard]] std::vector<std::string> output_of(const std::string& name) {
        return run_example(name, {server.url()});
    }
};

TEST_F(Examples, WaitForTheLockAndReleaseIt) {
    for (const std::string name : {"/first_lock", "/borrowed_context"}) {
        auto held = px_lock{redis, "invoices"}.acquire();
        auto example = process::start({TRANCA_EXAMPLES + name, std::to_string(server.port())});
        EXPECT_EQ(example.wait(50ms), std::nullopt);
        held.release();
        EXPECT_EQ(example.wait(generous_timeout), exited(0));
        EXPECT_THAT(raw.keys(), IsEmpty());
    }
}

TEST_F(Examples, NeedAUrlRatherThanUsingTheLocalServer) {
    for (const std::string name :
         {"bill_once", "market_under_one_lock", "market_under_several_locks", "calls_per_account", "stream_with_permit",
          "locks_without_ttl", "readers_and_writer", "leader_election"})
        EXPECT_THAT(run_example(name, {}, 1), ElementsAre(HasSubstr("usage: " + name + " URL")));
}

TEST_F(Examples, SellEachItemOnceAndOverdrawNobodyAlthoughEachPurchaseIsRetried) {
    for (const auto* const name : {"market_under_one_lock", "market_under_several_locks"}) {
        raw.checked_command({"HSET", "{market}:inventory:alice", "0", "lamp"});  // As after a run that was killed.
        EXPECT_THAT(output_of(name),
                    ElementsAre("4 items sold", "alice has 5.02", "bob has 5.02", "the seller has 39.96"));
        EXPECT_THAT(raw.keys(), IsEmpty());
    }
}

TEST_F(Examples, GiveThePurchasesOfEachRunTheirOwnIds) {
    for (const auto* const name :
         {"market_under_one_lock", "market_under_one_lock", "market_under_several_locks", "market_under_several_locks"})
        run_example(name, {proxy.url()});
    std::set<std::string> ids;
    for (const auto& command : proxy.commands())
        if (command.arguments.front() == "HEXISTS") ids.insert(command.arguments.back());
    constexpr std::size_t purchases_per_run = 12;
    EXPECT_EQ(ids.size(), 4 * purchases_per_run);
}

TEST_F(Examples, LimitEachAccountToFiveCalls) {
    std::map<std::string, int> lines;
    for (const auto& line : output_of("calls_per_account"))
        ++lines[line];
    EXPECT_EQ(lines, (decltype(lines){{"alice: 200 OK", 5}, {"alice: 429 Too Many Requests", 1}, {"bob: 200 OK", 2}}));
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(Examples, CloseAStreamThatLosesItsPermit) {
    EXPECT_THAT(output_of("stream_with_permit"),
                ElementsAre("a second stream is refused after two TTLs", "the permit is deleted",
                            HasSubstr("closing the stream: the lease on"), "the stream has ended"));
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(Examples, FindOnlyTheLocksWithoutATtl) {
    EXPECT_THAT(output_of("locks_without_ttl"), ElementsAre("0 locks without a TTL"));
    naive_lock{redis, "stuck"}.acquire().abandon();
    const auto healthy = fenced_lock{redis, "healthy", {1h}}.acquire();
    raw.checked_command({"EVAL", "for i = 1, 5000 do redis.call('SET', 'data:' .. i, 1) end", "0"});
    EXPECT_THAT(output_of("locks_without_ttl"),
                ElementsAre(HasSubstr("lock:stuck is held by"), "1 lock without a TTL"));
}

TEST_F(Examples, ReadBesideAReaderButWriteOnlyAfterIt) {
    auto reading = read_write_lock{redis, "{accounts}", {1h}}.read().acquire();
    EXPECT_THAT(output_of("readers_and_writer"), ElementsAre("alice has 0 and bob has 0"));

    auto writer = process::start({TRANCA_EXAMPLES "/readers_and_writer", server.url(), "10", "T-17"});
    EXPECT_EQ(writer.wait(50ms), std::nullopt);
    reading.release();
    EXPECT_EQ(writer.wait(generous_timeout), exited(0));
    EXPECT_THAT(output_of("readers_and_writer"), ElementsAre("alice has -10 and bob has 10"));
}

TEST_F(Examples, TransferOnceForEachId) {
    for (const auto* const id : {"T-17", "T-18", "T-17"})
        run_example("readers_and_writer", {server.url(), "10", id});
    EXPECT_THAT(output_of("readers_and_writer"), ElementsAre("alice has -20 and bob has 20"));
}

TEST_F(Examples, TransferInEitherDirection) {
    run_example("readers_and_writer", {server.url(), "10", "T-17", "alice", "bob"});
    run_example("readers_and_writer", {server.url(), "25", "T-18", "bob", "alice"});
    EXPECT_THAT(output_of("readers_and_writer"), ElementsAre("alice has 15 and bob has -15"));
}

TEST_F(Examples, RejectATransferWithinOneAccount) {
    EXPECT_THAT(run_example("readers_and_writer", {server.url(), "10", "T-17", "alice", "alice"}, 1),
                ElementsAre("the accounts must differ"));
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(Examples, RejectAnAccountThatIsTheRecordOfATransfer) {
    EXPECT_THAT(run_example("readers_and_writer", {server.url(), "10", "T-17", "transfer:T-17", "bob"}, 1),
                ElementsAre("there is no such account"));
    EXPECT_THAT(run_example("readers_and_writer", {server.url(), "10", "T-17", "alice", "transfer:T-18"}, 1),
                ElementsAre("there is no such account"));
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(Examples, RejectAnAmountThatIsNotAPositiveInteger) {
    for (const std::string amount : {"9.99", "1,000", "1e3", "10 ", "0", "-10", "", "ten", "99999999999999999999"}) {
        SCOPED_TRACE(amount);
        EXPECT_THAT(run_example("readers_and_writer", {server.url(), amount, "T-17"}, 1),
                    ElementsAre(HasSubstr("the amount must be")));
    }
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(Examples, DoNotOverwriteAnAccountOfAnotherType) {
    raw.checked_command({"HSET", "{accounts}:bob", "balance", "5"});
    EXPECT_THAT(run_example("readers_and_writer", {server.url(), "10", "T-17"}, 1),
                ElementsAre(HasSubstr("WRONGTYPE")));
    EXPECT_THAT(raw.keys(), ::testing::Not(::testing::Contains("{accounts}:alice")));
}

TEST_F(Examples, ReplaceALeaderThatIsKilled) {
    const auto stand = [&](const std::string& address) {
        return process::start({TRANCA_EXAMPLES "/leader_election", server.url(), address});
    };
    const auto leads = [&](const std::string& address) {
        return output_of("leader_election").at(0).starts_with(address + " leads in term");
    };
    auto first = stand("first");
    ASSERT_TRUE(eventually(generous_timeout, [&] { return leads("first"); }));
    auto second = stand("second");
    EXPECT_EQ(second.wait(4s), std::nullopt);  // Longer than the TTL.
    EXPECT_TRUE(leads("first"));

    first.sigkill();
    EXPECT_EQ(second.wait(3s), std::nullopt);
    ASSERT_TRUE(eventually(generous_timeout, [&] { return leads("second"); }));

    second.signal(SIGTERM);
    EXPECT_EQ(second.wait(generous_timeout), exited(0));
    EXPECT_THAT(output_of("leader_election"), ElementsAre("nobody leads"));
}

TEST_F(Examples, WorkOnAQuorumWithADeadMaster) {
    redis_server dead;
    dead.sigkill();
    EXPECT_THAT(run_example("lock_on_a_quorum", {dead.url(), server.url(), empty_server(1).url()}),
                ElementsAre(HasSubstr("invoice 1 with fencing token"), HasSubstr("invoice 2"), HasSubstr("invoice 3")));
    EXPECT_THAT(raw.keys(), ElementsAre("lock:invoices:{lock:invoices}:fences"));
}

using ExamplesInACluster = cluster_fixture;

TEST_F(ExamplesInACluster, RefuseToListTheLocksOfOnlyOneMaster) {
    for (const auto& address : {url, set.owner_of(0).url()})
        EXPECT_THAT(run_example("locks_without_ttl", {address}, 1), ElementsAre(HasSubstr("Cluster is not supported")));
}

TEST_F(ExamplesInACluster, KeepTheKeysOfACommitInOneSlot) {
    for (const auto* const name : {"market_under_one_lock", "market_under_several_locks"})
        EXPECT_THAT(run_example(name, {url}), ::testing::Contains("4 items sold"));
    EXPECT_THAT(run_example("bill_once", {url, "A-1001"}), ElementsAre("order A-1001 is billed"));
    run_example("readers_and_writer", {url, "10", "T-17"});
    EXPECT_THAT(run_example("readers_and_writer", {url}), ElementsAre("alice has -10 and bob has 10"));
}
#else
TEST(Examples, AllTests) { GTEST_SKIP() << "this build has no examples, unlike that of a plain `tests/run`"; }
#endif

}  // namespace
}  // namespace tranca::testing
