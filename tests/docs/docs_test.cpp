// Runs each example that `extract` found in the documentation against a server of its own.

namespace tranca::testing {
namespace {

struct example {
    std::string name;
    std::string program;  // Equal to the name, unless the example is a snippet.
    std::string code;

    [[nodiscard]] bool contains(std::string_view text) const { return code.find(text) != std::string::npos; }
};

const example examples[] = {
#include "examples.inc"
};

constexpr auto cache_key = "cache:{report}";
constexpr auto cache_refill = R"("SET", "cache:{report}")";
constexpr auto cache_invalidation = R"("DEL", "cache:{report}")";

class DocumentedExample : public redis_fixture, public ::testing::WithParamInterface<example> {
protected:
    // Some examples write only if there is a lamp to sell, or a cached value to delete.
    DocumentedExample() {
        raw.checked_command({"ZADD", "market", "9.99", "lamp"});
        raw.checked_command({"SADD", "stock", "lamp"});
        if (GetParam().contains(cache_invalidation)) raw.set(cache_key, "the old result");
    }

    /// Starts an example. snippet_runner.hpp lists the values of `fault`.
    [[nodiscard]] static process start(const address& where, const std::string& fault = "",
                                       const example& which = GetParam()) {
        const std::string directory = TRANCA_EXAMPLE_DIRECTORY "/";
        const auto& [name, program, code] = which;
        const auto port = std::to_string(where.port);
        if (program != name) return process::start({directory + program, port, name, fault});
        return process::start({directory + name, port});
    }

    [[nodiscard]] std::optional<exit_status> run(const std::string& fault = "") const {
        return start(server.tcp(), fault).wait(60s);
    }

    /// Returns all keys and their values, except for the library's own counters.
    [[nodiscard]] std::map<std::string, std::string> data() {
        std::map<std::string, std::string> values;
        for (const auto& key : raw.keys())
            if (!key.ends_with(":fences") && key != "api-calls:counter") values[key] = raw.command({"DUMP", key}).text;
        return values;
    }
};

TEST_P(DocumentedExample, SucceedsAndChangesNothingWhenItIsRepeated) {
    const auto initial = data();
    ASSERT_EQ(run(), exited(0));
    const auto after_first_run = data();
    if (GetParam().contains("commit(")) {
        EXPECT_NE(after_first_run, initial) << "the commit has not run, so add the data that it needs to the fixture";
    }
    ASSERT_EQ(run(), exited(0));
    EXPECT_EQ(data(), after_first_run);
}

using LongJob = DocumentedExample;

TEST_P(LongJob, FailsIfItLosesItsLock) {
    auto job = start(server.tcp());
    ASSERT_TRUE(eventually(generous_timeout, [&] { return raw.del("lock:report") == 1; }));
    EXPECT_EQ(job.wait(60s), exited(1));
}

using ErrorHandler = DocumentedExample;

TEST_P(ErrorHandler, SurvivesALostLease) { EXPECT_EQ(run("lose-first-lease"), exited(0)); }

using RetryLoop = DocumentedExample;

TEST_P(RetryLoop, WritesAfterAnOutageAtItsStart) {
    const auto initial = data();
    tcp_proxy proxy{server.tcp()};
    proxy.refuse_connections();
    auto job = start(proxy.where());
    EXPECT_EQ(job.wait(5s), std::nullopt);
    proxy.accept_connections();
    EXPECT_EQ(job.wait(60s), exited(0));
    EXPECT_NE(data(), initial);
}

using ScheduledJob = DocumentedExample;

TEST_P(ScheduledJob, FailsIfALaterRunHasFinished) {
    raw.set("{billing}:finished", "20270102");
    const auto initial = data();
    EXPECT_EQ(run(), exited(1));
    EXPECT_EQ(data(), initial);
}

// Repeating the job would store the same value, so only the requests show it.
TEST_P(ScheduledJob, SkipsARunThatHasFinished) {
    raw.set("{billing}:finished", "20270101");
    tcp_proxy proxy{server.tcp()};
    EXPECT_EQ(start(proxy.where()).wait(60s), exited(0));
    EXPECT_EQ(proxy.commands(matching_regex(" SET .*:finished")), 0U);
}

TEST_P(ScheduledJob, RunsAfterAnEarlierRun) {
    raw.set("{billing}:finished", "20261231");
    EXPECT_EQ(run(), exited(0));
    EXPECT_EQ(raw.get("{billing}:finished"), "20270101");
}

using CacheInvalidation = DocumentedExample;

TEST_P(CacheInvalidation, IsNotLostDuringARefill) {
    const auto refill = std::ranges::find_if(examples, [](const auto& each) { return each.contains(cache_refill); });
    ASSERT_NE(refill, std::end(examples));
    raw.del(cache_key);

    // The refill has computed its value from the old data, and its commit is on the way.
    tcp_proxy refill_proxy{server.tcp()};
    const auto commit = refill_proxy.hold(matching_regex("expensive result"));
    const auto reader = start(refill_proxy.where(), "", *refill);
    ASSERT_TRUE(refill_proxy.wait_until_held(generous_timeout, commit));

    // The invalidation either finishes or finds the lock busy.
    tcp_proxy writer_proxy{server.tcp()};
    auto writer = start(writer_proxy.where());
    ASSERT_TRUE(eventually(generous_timeout, [&] { return !writer.running() || writer_proxy.commands("SET") > 1; }));

    // The reader gets no reply, because it would otherwise refill the cache again.
    const auto reply = refill_proxy.hold_reply(matching_regex("expensive result"));
    refill_proxy.forward_held(commit);
    ASSERT_TRUE(refill_proxy.wait_until_held(generous_timeout, reply));
    EXPECT_EQ(writer.wait(60s), exited(0));
    EXPECT_EQ(raw.get(cache_key), std::nullopt);
}

/// Selects the examples that contain all of `texts`. GoogleTest fails a suite for which there are none.
template <class... Texts>
[[nodiscard]] auto examples_with(const Texts&... texts) {
    std::vector<example> selected;
    for (const auto& each : examples)
        if ((each.contains(texts) && ...)) selected.push_back(each);
    return ::testing::ValuesIn(selected);
}

const auto name_of_example = [](const auto& test) { return test.param.name; };

INSTANTIATE_TEST_SUITE_P(, DocumentedExample, ::testing::ValuesIn(examples), name_of_example);
INSTANTIATE_TEST_SUITE_P(, LongJob, examples_with("do_work(batch)"), name_of_example);
// The fault of this suite needs a do_work(). The billing loop has none, and library/bill_once_test.cpp tests it
// instead.
INSTANTIATE_TEST_SUITE_P(, ErrorHandler, examples_with("temporary", "do_work"), name_of_example);
INSTANTIATE_TEST_SUITE_P(, RetryLoop, examples_with("++attempt"), name_of_example);
INSTANTIATE_TEST_SUITE_P(, ScheduledJob, examples_with("{billing}:finished"), name_of_example);
INSTANTIATE_TEST_SUITE_P(, CacheInvalidation, examples_with(cache_invalidation), name_of_example);

}  // namespace
}  // namespace tranca::testing
