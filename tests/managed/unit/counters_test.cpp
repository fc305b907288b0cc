// Tests the accessors and the Prometheus output of tranca::managed::counters.
#include <regex>

namespace tranca::testing {
namespace {

// Returns the event kinds that to_string() recognizes.
std::vector<event::kind> every_kind() {
    std::vector<event::kind> kinds;
    for (int number = 0; number < 100; ++number) {
        const auto kind = static_cast<event::kind>(number);
        if (to_string(kind) != "unknown") kinds.push_back(kind);
    }
    return kinds;
}

void report(counters& metrics, event::kind what, std::chrono::nanoseconds elapsed = {}, clock::time_point since = {},
            std::string_view key = "a:key") {
    metrics({.type = what, .key = key, .detail = "a \"detail\"", .elapsed = elapsed, .since = since});
}

/// Validates the Prometheus text output line by line, and returns its samples keyed by name and labels.
std::map<std::string, double> samples_of(const counters& metrics, std::string_view prefix = "tranca") {
    static const std::regex help{"# HELP ([a-zA-Z_][a-zA-Z0-9_]*) [^\\\\]+"};
    static const std::regex type{"# TYPE ([a-zA-Z_][a-zA-Z0-9_]*) (counter|gauge|histogram)"};
    static const std::regex sample{
        "([a-zA-Z_][a-zA-Z0-9_]*)(\\{(group=\"[^\"]*\",?)?(([a-z]+)=\"[^\"\\\\]*\")?\\})? ([0-9.e+-]+)"};
    std::map<std::string, double> samples;
    std::map<std::string, std::string> types;
    std::string family;
    const auto page = metrics.prometheus(prefix);
    EXPECT_TRUE(page.ends_with('\n'));
    std::istringstream lines{page};
    for (std::string line; std::getline(lines, line);) {
        std::smatch parts;
        if (std::regex_match(line, parts, help)) {
            family = parts[1];
            EXPECT_TRUE(types.emplace(family, "").second) << "duplicate HELP: " << line;
        } else if (std::regex_match(line, parts, type)) {
            EXPECT_EQ(family, parts[1]) << "TYPE must follow the HELP of the same metric";
            types[family] = parts[2];
        } else if (std::regex_match(line, parts, sample)) {
            const std::string name = parts[1], label = parts[5];
            const bool is_counter = name == family && name.ends_with("_total") == (types[family] == "counter");
            const bool is_bucket = name == family + "_bucket" && label == "le";
            EXPECT_TRUE(is_counter || is_bucket || name == family + "_sum" || name == family + "_count") << line;
            EXPECT_TRUE(samples.emplace(name + parts[2].str(), std::stod(parts[6])).second)
                << "duplicate sample: " << line;
        } else {
            ADD_FAILURE() << "neither HELP nor TYPE nor a sample: " << line;
        }
    }
    return samples;
}

TEST(Counters, CountEachEventKindSeparately) {
    const auto kinds = every_kind();
    ASSERT_EQ(kinds.size(), 16U);
    counters metrics;
    for (std::size_t index = 0; index < kinds.size(); ++index)
        for (std::size_t times = 0; times <= index; ++times)
            report(metrics, kinds[index]);
    auto samples = samples_of(metrics);
    for (std::size_t index = 0; index < kinds.size(); ++index) {
        const std::string name{to_string(kinds[index])};
        EXPECT_EQ(metrics.count(kinds[index]), index + 1) << name;
        EXPECT_EQ(samples["tranca_events_total{kind=\"" + name + "\"}"], static_cast<double>(index + 1));
    }
    EXPECT_THAT(metrics.prometheus(), Not(HasSubstr("a:key")));
    EXPECT_THAT(metrics.prometheus(), Not(HasSubstr("detail")));
}

TEST(Counters, IgnoreUnknownEventKinds) {
    counters metrics;
    for (const int number : {17, 1'000'000, -1}) {
        report(metrics, static_cast<event::kind>(number), 1s);
        EXPECT_EQ(metrics.count(static_cast<event::kind>(number)), 0U);
    }
    EXPECT_EQ(metrics.prometheus(), counters{}.prometheus());
}

TEST(Counters, RecordWaitTimeOnAcquireAndHoldTimeOnRelease) {
    counters metrics;
    for (const auto what : every_kind())
        report(metrics, what, what == event::kind::acquired ? 2ms : what == event::kind::released ? 5s : 1h);
    const auto samples = samples_of(metrics);
    EXPECT_EQ(samples.at("tranca_wait_seconds_count"), 1);
    EXPECT_EQ(samples.at("tranca_wait_seconds_sum"), 0.002);
    EXPECT_EQ(samples.at("tranca_hold_seconds_count"), 1);
    EXPECT_EQ(samples.at("tranca_hold_seconds_sum"), 5);
}

TEST(Counters, TrackCurrentWaitersAndHolders) {
    using enum event::kind;
    counters metrics;
    for (const auto result : {acquired, busy, failed, in_doubt}) {
        report(metrics, asked);
        report(metrics, asked);
        EXPECT_EQ(metrics.waiting(), 2U);
        report(metrics, result, 1ms, clock::now() - 1h);
        report(metrics, busy);
        EXPECT_EQ(metrics.waiting(), 0U);
    }
    EXPECT_EQ(metrics.held(), 1U);
    EXPECT_GE(metrics.longest_hold(), 1h);
    EXPECT_LT(metrics.longest_hold(), 2h);
    EXPECT_GE(samples_of(metrics).at("tranca_longest_hold_seconds"), 3600);
}

TEST(Counters, EndEachHoldExactlyOnce) {
    using enum event::kind;
    for (const auto end : {released, release_expired, release_taken, release_unknown, lease_lost}) {
        counters metrics;
        const auto first = clock::now() - 2h, second = first + 1h;
        report(metrics, acquired, {}, first);
        report(metrics, acquired, {}, second);
        for (const auto other : {renewed, renewal_refused, server_unavailable})
            report(metrics, other, {}, first);
        EXPECT_EQ(metrics.held(), 2U);
        for (const auto again : {end, release_expired})
            report(metrics, again, 1s, first);
        EXPECT_EQ(metrics.held(), 1U);
        EXPECT_LT(metrics.longest_hold(), 90min);
        report(metrics, end, 1s, second);
        EXPECT_EQ(metrics.longest_hold(), 0s);
    }
}

TEST(Counters, TrackAtMost4096Holds) {
    counters metrics;
    const auto start = clock::now();
    const auto report_all = [&](event::kind what) {
        for (int hold = 0; hold < 4'200; ++hold)
            report(metrics, what, {}, start + hold * 4ns);  // At least four of them collide in each slot that is hit.
    };
    report_all(event::kind::acquired);
    EXPECT_EQ(metrics.held(), 4'096U);
    report_all(event::kind::released);
    EXPECT_EQ(metrics.held(), 0U);
}

TEST(Counters, CountGroupsOfKeysSeparately) {
    counters metrics{{"lock:invoices", "lock:"}};
    for (const std::string_view key : {"lock:invoices", "lock:invoices:7", "lock:jobs", "semaphore:invoices"})
        report(metrics, event::kind::asked, {}, {}, key);
    const auto samples = samples_of(metrics);
    EXPECT_EQ(samples.at("tranca_waiting{group=\"lock:invoices\"}"), 2);
    EXPECT_EQ(samples.at("tranca_waiting{group=\"lock:\"}"), 1);
    EXPECT_EQ(samples.at("tranca_events_total{group=\"other\",kind=\"asked\"}"), 1);
    EXPECT_EQ(metrics.waiting(), 4U);
    for (const auto& names : std::vector<std::vector<std::string>>{{"a\"b"}, {"other"}, {"a", "a"}})
        EXPECT_EQ(error_of([&] { return std::make_unique<counters>(names); }).code(), errc::invalid_argument);
}

TEST(Counters, StayExactAndMonotonicUnderConcurrency) {
    counters metrics;
    std::vector<std::jthread> threads;
    for (int thread = 0; thread < 4; ++thread)
        threads.emplace_back([&metrics] {
            for (int times = 0; times < 10'000; ++times) {
                const auto since = clock::now();
                report(metrics, event::kind::acquired, 1ms, since);
                report(metrics, event::kind::released, 1us, since);
            }
        });
    auto before = samples_of(metrics);
    for (int scrape = 0; scrape < 20; ++scrape) {
        auto after = samples_of(metrics);
        for (const auto& [sample, value] : before) {
            const bool is_gauge = sample.find("_total") == sample.npos && sample.find("_seconds_") == sample.npos;
            EXPECT_TRUE(is_gauge || after[sample] >= value) << sample;
        }
        before = after;
    }
    threads.clear();
    const auto samples = samples_of(metrics);
    EXPECT_EQ(metrics.count(event::kind::acquired), 40'000U);
    EXPECT_EQ(metrics.count(event::kind::released), 40'000U);
    EXPECT_EQ(metrics.held(), 0U);
    EXPECT_NEAR(samples.at("tranca_wait_seconds_sum"), 40, 1e-6);
    EXPECT_NEAR(samples.at("tranca_hold_seconds_sum"), 0.04, 1e-6);
}

TEST(CountersPrometheus, HasAllSeriesFromTheStart) {
    counters metrics;
    const auto empty = samples_of(metrics);
    for (const auto& [sample, value] : empty)
        EXPECT_EQ(value, 0) << sample;
    for (const auto what : every_kind())
        for (const auto elapsed : {-1ns, 0ns, 1ns, std::chrono::nanoseconds{70s}, std::chrono::nanoseconds::max()})
            report(metrics, what, elapsed);
    auto full = samples_of(metrics);
    EXPECT_EQ(full.size(), empty.size());
    EXPECT_EQ(full["tranca_wait_seconds_count"], 5);
}

TEST(CountersPrometheus, BucketsAreCumulativeAndEndWithInfinity) {
    counters metrics;
    for (const auto elapsed : {50us, 900us, 2'000us, 2'000us, 70'000'000us})
        report(metrics, event::kind::acquired, elapsed);
    const auto samples = samples_of(metrics);
    std::map<double, double> buckets;
    for (const auto& [sample, value] : samples)
        if (const std::string start = "tranca_wait_seconds_bucket{le=\""; sample.starts_with(start))
            buckets[std::strtod(sample.c_str() + start.size(), nullptr)] = value;
    EXPECT_EQ(buckets.size(), 19U);
    EXPECT_TRUE(std::ranges::is_sorted(buckets, {}, [](const auto& each) { return each.second; }));
    EXPECT_EQ(buckets.rbegin()->first, std::numeric_limits<double>::infinity());
    EXPECT_EQ(buckets.rbegin()->second, 5);
    for (const auto& [bound, count] : std::map<double, double>{{0.0001, 1}, {0.001, 2}, {0.0025, 4}, {60, 4}})
        EXPECT_EQ(buckets.at(bound), count) << bound;
    EXPECT_EQ(samples.at("tranca_wait_seconds_count"), 5);
    EXPECT_DOUBLE_EQ(samples.at("tranca_wait_seconds_sum"), 70.00495);
}

TEST(CountersPrometheus, AcceptsOnlyValidMetricNameAsPrefix) {
    EXPECT_TRUE(samples_of(counters{}, "my_app2").contains("my_app2_events_total{kind=\"acquired\"}"));
    for (const std::string_view prefix : {"", "2fast", "my-app", "my app", "a{b", "a\nb", "rule:a", "\xc3\xa9"}) {
        const auto failure = error_of([&] { return counters{}.prometheus(prefix); });
        EXPECT_EQ(failure.code(), errc::invalid_argument);
        EXPECT_THAT(failure.text(), HasSubstr(prefix));
    }
}

}  // namespace
}  // namespace tranca::testing
