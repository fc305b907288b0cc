// Threads use locks and permits while random faults strike. The checker `no_orphans_after_recovery` then requires
// that one more lock operation on the healthy server leaves exactly the locks that are still in use.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

constexpr milliseconds timeout = 500ms;
constexpr int thread_count = 6;

enum class connection_type { owned, pool };

class Orphans : public ::testing::TestWithParam<connection_type> {
protected:
    /// Runs the workers through one fault, and returns the violations.
    std::vector<std::string> run_round(bool abandons = false) {
        auto in_use = tranca::px_lock{redis, "in use", {1h}}.acquire();
        {
            std::vector<std::jthread> workers;
            for (int i = 0; i < thread_count; ++i)
                workers.emplace_back(
                    [&, own_seed = random_()](std::stop_token stop) { work(stop, own_seed, abandons); });
            std::this_thread::sleep_for(milliseconds{50 + random_() % 50});
            auto end_fault = inject_fault();
            std::this_thread::sleep_for(milliseconds{random_() % 1'500});
            if (random_() % 2 == 0) workers.clear();  // Some jobs end during the fault, and others after it.
            end_fault();
        }
        proxy.pass();
        std::this_thread::sleep_for(200ms);  // Delayed requests arrive.
        EXPECT_TRUE(eventually(generous_timeout, [&] { return !thrown_by([&] { EXPECT_TRUE(in_use.extend()); }); }));
        return no_orphans_after_recovery();
    }

    [[nodiscard]] std::vector<std::string> no_orphans_after_recovery() {
        auto violations = server.raw().keys("*job?");
        const auto applied = server.checked_command({"INCRBY", "commits", "0"}).integer;
        if (applied < acknowledged_ || applied > acknowledged_ + in_doubt_) violations.push_back("commits");
        return violations;
    }

private:
    void work(const std::stop_token& stop, std::uint64_t own_seed, bool abandons) {
        std::mt19937_64 random{own_seed};
        while (!stop.stop_requested()) {
            const auto failure = thrown_by([&] { run_job(random, abandons); });
            EXPECT_TRUE(!failure || failure->temporary()) << failure->what();
            std::this_thread::sleep_for(10ms);
        }
    }

    [[nodiscard]] tranca::guard try_lock(const std::string& name, std::mt19937_64& random) {
        switch (random() % 3) {
        case 0: return tranca::px_lock{redis, name, {1h}}.try_acquire_for(50ms);
        case 1: return tranca::fenced_lock{redis, name, {1h}}.try_acquire_for(50ms);
        default: return tranca::multi_lock{redis, {name, "job9"}, {1h}}.try_acquire_for(50ms);
        }
    }

    void run_job(std::mt19937_64& random, bool abandons) {
        const auto name = "job" + std::to_string(random() % 4);
        const bool is_permit = random() % 2 == 0;
        auto held =
            is_permit ? tranca::atomic_semaphore{redis, name, 2, {1h}}.try_acquire_for(50ms) : try_lock(name, random);
        if (!held) return;
        std::this_thread::sleep_for(milliseconds{random() % 40});
        if (abandons) return held.abandon();
        if (random() % 2 == 0) {
            EXPECT_TRUE(held.extend()) << "a lock was released while it was in use";
        }
        if (is_permit || random() % 2 == 0) return;
        try {
            held.commit({{"INCR", "commits"}});
            ++acknowledged_;
        } catch (const error& failure) {
            if (failure.in_doubt()) ++in_doubt_;
            throw;
        }
    }

    [[nodiscard]] std::function<void()> inject_fault() {
        const auto until_ended = [](fault injected) {
            return [shared = std::make_shared<fault>(std::move(injected))] { shared->end(); };
        };
        switch (random_() % 6) {
        case 0: return until_ended(frozen(server));
        case 1: return until_ended(unreachable(server));
        case 2: return until_ended(demoted(server));
        case 3: proxy.black_hole(direction::to_client); break;
        case 4: proxy.black_hole(direction::to_server); break;
        default: proxy.swallow_reply("SET|EVAL"); break;
        }
        return [this] { proxy.pass(); };
    }

    [[nodiscard]] redisContext* log_in() const {
        auto* const context = plain_context(proxy.where()).release();
        if (context->err != 0) return context;
        ::redisSetTimeout(context, os::to_timeval(timeout));
        static_cast<void>(thrown_by([&] { return hiredis::round_trip(*context, {{"AUTH", "s3cret"}}, timeout); }));
        return context;
    }

    [[nodiscard]] tranca::connection connect() {
        if (GetParam() == connection_type::pool) return tranca::connection{pool_.adapter()};
        return tranca::connection{{.port = proxy.where().port, .password = "s3cret", .command_timeout = timeout}};
    }

    redis_server server{{.arguments = {"--appendonly", "yes"}, .password = "s3cret"}};
    tcp_proxy proxy{server.tcp()};
    context_pool pool_{[this] { return log_in(); }, thread_count};
    tranca::connection redis = connect();
    std::mt19937_64 random_{seed("orphans")};
    std::atomic<std::int64_t> acknowledged_{0}, in_doubt_{0};
};
INSTANTIATE_TEST_SUITE_P(, Orphans, ::testing::Values(connection_type::owned, connection_type::pool));

TEST_P(Orphans, AreGoneAfterTheNextLockOperation) {
    for (int round = 0; round < 40; ++round)
        ASSERT_THAT(run_round(), IsEmpty()) << "in round " << round;
}

TEST_P(Orphans, AreReportedIfTheWorkersAbandonTheirLocks) { EXPECT_THAT(run_round(true), Not(IsEmpty())); }

}  // namespace
}  // namespace tranca::testing
