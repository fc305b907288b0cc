// Tests that a program moves between the core and the managed locks by changing only the names of its types.
#include "core/name_spellings.hpp"
#include "core/spellings.hpp"

namespace tranca::testing {
namespace {

using Vocabulary = core_fixture;

template <class Connection, class Lock>
std::string write_invoice(const std::string& url) {
    Connection redis{url};
    const Lock invoices{redis, "invoices", {10s}};
    auto held = invoices.acquire();
    const auto last = redis.command({"GET", "invoices:last"});
    const int number = last.is_nil() ? 1 : std::stoi(last.text()) + 1;
    std::string results;
    for (const reply& result : held.commit({{"SET", "invoices:last", number}, {"GET", "invoices:last"}}))
        results += result.text() + ' ';
    return results;
}

TEST_F(Vocabulary, RunsTheSameProgramOnBoth) {
    EXPECT_EQ((write_invoice<tranca::connection, px_lock>(server.url())), "OK 1 ");
    EXPECT_EQ((write_invoice<client, mutex>(server.url())), "OK 2 ");
}

TEST_F(Vocabulary, ClientAcceptsEachSpellingOfACommand) {
    client managed_redis{server.url()};
    expect_each_command_spelling_to_work(managed_redis);
    EXPECT_EQ(managed_redis.command("GET", key{"k"}).text(), "20");
    EXPECT_EQ(redis.command({"GET", key{"k"}}).text(), "20");
}

TEST_F(Vocabulary, ClientFailsWithTheNameOfTheCommandButNoValue) {
    client managed_redis{server.url()};
    expect_errors_to_name_the_command_but_no_value(managed_redis);
}

template <class Client>
constexpr bool elects_for_two_names = requires(const Client& on) {
    elector{on, {"alice", "bob"}, "here"};
};

TEST_F(Vocabulary, EveryPrimitiveLocksTheNamesThatAreListed) {
    const client other{server.url()};
    const quorum_mutex::clients masters{other};
    expect_only_one_name_to_compile<mutex>(other);
    expect_only_one_name_to_compile<recursive_mutex>(other);
    expect_only_one_name_to_compile<shared_mutex>(other);
    expect_only_one_name_to_compile<semaphore>(other, 1);
    expect_only_one_name_to_compile<quorum_mutex>(masters);
    expect_all_listed_names_to_be_locked<multi_mutex>(other, raw);
    EXPECT_FALSE(elects_for_two_names<client>);
}

TEST_F(Vocabulary, EveryPrimitiveTakesATtlInBraces) {
    const client other{server.url()};
    const auto expect_ttl = [](const auto& primitive) {
        const auto held = primitive.acquire();
        EXPECT_THAT(held.safe_until() - clock::now(), AllOf(::testing::Gt(20s), ::testing::Lt(30s)));
    };
    expect_ttl(timeout_lock{redis, "a", {30s}});
    expect_ttl(px_lock{redis, "b", {30s}});
    expect_ttl(clock_semaphore{redis, "c", 1, {30s}});
    expect_ttl(fair_semaphore{redis, "d", 1, {30s}});
    expect_ttl(guarded_semaphore{redis, "e", 1, {30s}});
    expect_ttl(atomic_semaphore{redis, "f", 1, {30s}});
    expect_ttl(mutex{other, "g", {30s}});
    expect_ttl(recursive_mutex{other, "h", {30s}});
    expect_ttl(shared_mutex{other, "i", {30s}});
    expect_ttl(semaphore{other, "j", 1, {30s}});
    expect_ttl(multi_mutex{other, {"k", "l"}, {30s}});
    expect_ttl(quorum_mutex{{other}, "m", {.ttl = 30s, .time_limit = 1s}});
    static_assert(requires { quorum_mutex{{other}, "m", {30s}}; });
    elector{other, "n", "here", {30s}}.run({}, [&](auto&&...) { EXPECT_GT(raw.pttl("lock:n"), 20'000); });
}

TEST_F(Vocabulary, PrefixFollowsTheTtl) {
    const client other{server.url()};
    EXPECT_EQ(px_lock(redis, "a", {.ttl = 30s, .prefix = "app:"}).main_key(), "app:a");
    EXPECT_EQ(atomic_semaphore(redis, "a", 1, {.ttl = 30s, .prefix = "app:"}).main_key(), "app:a");
    EXPECT_EQ(mutex(other, "a", {.ttl = 30s, .prefix = "app:"}).main_key(), key{"app:a"});
    EXPECT_EQ(shared_mutex(other, "a", {.ttl = 30s, .prefix = "app:"}).main_key(), key{"app:a"});
    EXPECT_EQ(semaphore(other, "a", 1, {.ttl = 30s, .prefix = "app:"}).main_key(), key{"app:a"});
    EXPECT_EQ(multi_mutex(other, {"a", "b"}, {.ttl = 30s, .prefix = "app:"}).main_key(), key{"app:a"});
    EXPECT_EQ(quorum_mutex({other}, "a", {.ttl = 30s, .prefix = "app:"}).main_key(), key{"app:a"});
    elector{other, "a", "here", {.ttl = 30s, .prefix = "app:"}}.run(
        {}, [&](auto&&...) { EXPECT_EQ(raw.exists("app:a"), 1); });
}

TEST_F(Vocabulary, ManagedReplyOutlivesItsClient) {
    const reply element = client{server.url()}.transaction({{"ECHO", "first"}, {"ECHO", "second"}})[1];
    EXPECT_EQ(element.text(), "second");
}

}  // namespace
}  // namespace tranca::testing
