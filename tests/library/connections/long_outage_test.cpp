// Freezes Redis for 100 timeouts, while threads keep making every kind of call on a shared connection. The longest time
// of each call is printed, for comparison with "Calls during an outage" in docs/limits.md.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

class LongOutage : public ::testing::TestWithParam<std::string> {
protected:
    static constexpr milliseconds timeout{200};
    int max_timeouts = 10;  // Two requests, each of which waits twice and connects twice.

    struct call {
        std::string name;
        std::function<void()> run;
    };
    /// Returns the calls of one thread, whose locks are named after the argument.
    using client = std::function<std::vector<call>(const std::string& name)>;

    /// Returns the calls that every primitive has. All of them can be repeated after a failure.
    static std::vector<call> calls_of(const auto& lock) {
        const auto stale_guard = [&] {
            auto held = std::make_shared<guard>(lock.acquire());
            lock.release(std::string{held->owner_token()});
            return held;
        };
        const auto extended = stale_guard();
        const auto released = stale_guard();
        return {{"try_acquire", [=] { lock.try_acquire().abandon(); }},
                {"try_acquire_for", [=] { lock.try_acquire_for(timeout).abandon(); }},
                {"extend", [=] { static_cast<void>(extended->extend()); }},
                {"release", [=] { released->release(); }}};
    }

    static client on(const connection& redis) {
        return [redis](const std::string& name) {
            const px_lock lock{redis, name, {1h}};
            const fifo_lock fifo{redis, name + ":fifo"};
            const guarded_semaphore permits{redis, '{' + name + '}', 1};
            auto calls = calls_of(lock);
            const auto writer = std::make_shared<guard>(lock.acquire());
            calls.push_back({"command", [=] { redis.command("GET", name); }});
            calls.push_back({"transaction", [=] { redis.transaction({{"GET", name}}); }});
            calls.push_back({"holder", [=] { static_cast<void>(lock.holder()); }});
            calls.push_back({"commit", [=] { writer->commit({{"SET", name, 1}}); }});
            calls.push_back({"fifo_lock", [=] { fifo.try_acquire_for(timeout).abandon(); }});
            calls.push_back({"guarded_semaphore", [=] { permits.try_acquire().abandon(); }});
            calls.push_back({"read_lock", [=] { read_write_lock{redis, name}.read().try_acquire().abandon(); }});
            calls.push_back({"multi_lock", [=] { multi_lock{redis, {name}}.try_acquire().abandon(); }});
            return calls;
        };
    }

    /// Runs clients with different numbers of threads side by side, and freezes the server once all are ready.
    void expect_calls_to_end(const std::function<client()>& connect) {
        const std::array thread_counts{1, 3, 4, 8};
        std::vector<std::vector<call>> workloads;
        for (const int count : thread_counts) {
            const auto shared = connect();
            for (int i = 0; i < count; ++i)
                workloads.push_back(shared("thread" + std::to_string(workloads.size())));
        }

        auto silence = frozen(server);
        is_frozen = true;
        const deadline outage{100 * timeout};
        const auto thaw = call_after(100 * timeout, [&] { silence.end(); });
        std::atomic<std::size_t> started{0};
        run_on_threads(static_cast<int>(workloads.size()), [&] {
            const auto own = started++;
            auto& calls = workloads[own];
            for (auto turn = own; !outage.expired() && !calls.empty(); ++turn) {
                const auto next = calls.begin() + static_cast<std::ptrdiff_t>(turn % calls.size());
                const double timeouts = measure(*next);
                if (timeouts < 0.1) calls.erase(next);  // Its guard is lost, or its borrowed context is broken.
                std::this_thread::sleep_for(timeout / 50);
            }
        });
        is_frozen = false;
        for (const auto& [name, timeouts] : longest_) {
            std::cout << name << ": " << timeouts << " timeouts\n";
            EXPECT_GT(timeouts, 0.9) << name << " has never waited for the frozen server";
        }
    }

    [[nodiscard]] connection_options options(const address& where) const {
        auto result = options_for(where, timeout);
        result.connect_timeout = timeout;
        result.password = GetParam();
        return result;
    }

    /// Opens a context as an application would, but honors the virtual clock.
    [[nodiscard]] redisContext* open() const {
        auto context = plain_context(server.tcp());
        ::redisSetTimeout(context.get(), os::to_timeval(timeout));
        if (!GetParam().empty()) static_cast<void>(hiredis::round_trip(*context, {{"AUTH", GetParam()}}, timeout));
        return context.release();
    }

    enum class seed_health { answering, frozen_too };

    /// Answers as a sentinel or a Cluster node would if `server` were the only master.
    [[nodiscard]] responder announcer(seed_health health) const {
        const auto master = "*2\r\n+127.0.0.1\r\n:" + std::to_string(server.port()) + "\r\n";
        return [this, health, master](const seen_command& command) {
            if (health == seed_health::frozen_too && is_frozen) return fake_reply{};
            if (command.text() == "CLUSTER SLOTS") return fake_reply{"*1\r\n*3\r\n:0\r\n:16383\r\n" + master};
            return fake_reply{command.text() == "SENTINEL GET-MASTER-ADDR-BY-NAME main" ? master : "+OK\r\n"};
        };
    }

    void test_sentinel(seed_health health) {
        const fake_server seed{announcer(health)};
        auto settings = options(server.tcp());
        settings.connect_timeout = 2 * timeout;  // Discovery gets only a quarter of this.
        settings.sentinels.assign(3, {seed.where().host, seed.where().port});
        settings.master_name = "main";
        expect_calls_to_end([&] { return on(connection{settings}); });
    }

    void test_cluster(seed_health health) {
        const fake_server seed{announcer(health)};
        auto settings = options(server.tcp());
        settings.connect_timeout = 2 * timeout;  // Discovery gets only a quarter of this.
        settings.cluster.assign(3, {seed.where().host, seed.where().port});
        expect_calls_to_end([&] { return on(connection{settings}); });
    }

#ifdef TRANCA_WITH_TLS
    const tls_certificates* const tls = &certificates();
#else
    const tls_certificates* const tls = nullptr;
#endif
    // With this backlog, the kernel keeps accepting connections for the frozen server.
    redis_server server{{{"--tcp-backlog", "4096"}, GetParam(), tls}};
    std::atomic<bool> is_frozen{false};

private:
    double measure(const call& next) {
        const stopwatch since_start;
        static_cast<void>(thrown_by(next.run));
        const double timeouts = since_start.elapsed() / (1.0 * timeout);
        EXPECT_LT(timeouts, max_timeouts) << next.name;
        const std::lock_guard lock{mutex_};
        longest_[next.name] = std::max(longest_[next.name], timeouts);
        return timeouts;
    }

    std::mutex mutex_;
    std::map<std::string, double> longest_;
};
INSTANTIATE_TEST_SUITE_P(, LongOutage, ::testing::Values("", "secret"),
                         [](const auto& each) { return each.param.empty() ? "without_password" : "with_password"; });

TEST_P(LongOutage, EndsCallsOverTcp) {
    expect_calls_to_end([&] { return on(connection{options(server.tcp())}); });
}

TEST_P(LongOutage, EndsCallsOnAUnixSocket) {
    expect_calls_to_end([&] { return on(connection{options(server.unix_socket())}); });
}

#ifdef TRANCA_WITH_TLS
TEST_P(LongOutage, EndsCallsOverTls) {
    auto settings = options(server.tls());
    settings.tls.emplace().ca_file = tls->ca();
    expect_calls_to_end([&] { return on(connection{settings}); });
}
#endif

TEST_P(LongOutage, EndsTheReleaseOfARenewingGuard) {
    max_timeouts *= 2;  // The release first waits for a renewal in progress.
    expect_calls_to_end([&] {
        return [redis = connection{options(server.tcp())}](const std::string& name) {
            const px_lock lock{redis, name, {30 * timeout}};
            const auto held = std::make_shared<renewing_guard>(lock.acquire());
            const call attempt{"try_acquire", [=] { lock.try_acquire().abandon(); }};
            std::vector calls(10, attempt);  // On some threads, these last until a renewal is due.
            calls.push_back({"release", [=] { held->release(); }});
            return calls;
        };
    });
}

TEST_P(LongOutage, EndsCallsWithSentinel) { test_sentinel(seed_health::answering); }
TEST_P(LongOutage, EndsCallsWithFrozenSentinels) { test_sentinel(seed_health::frozen_too); }
TEST_P(LongOutage, EndsCallsInACluster) { test_cluster(seed_health::answering); }
TEST_P(LongOutage, EndsCallsInAFrozenCluster) { test_cluster(seed_health::frozen_too); }

TEST_P(LongOutage, EndsCallsOnAFactory) {
    expect_calls_to_end([&] { return on(connection{[this] { return open(); }, 16}); });
}

TEST_P(LongOutage, EndsCallsOnABorrowedContext) {
    std::vector<unique_context> contexts;
    expect_calls_to_end([&] { return on(connection{context_adapter{*contexts.emplace_back(open())}}); });
}

TEST_P(LongOutage, EndsCallsOnAPool) {
    expect_calls_to_end([&] { return on(connection{pool_adapter([this] { return open(); }, context_free{})}); });
}

TEST_P(LongOutage, EndsCallsOnAFunction) {
    const auto run = [this](const auto& command, std::string_view) {
        return hiredis::round_trip(*unique_context{open()}, {command}, timeout).front();
    };
    expect_calls_to_end([&] { return on(connection{function_adapter(run, delivery::at_most_once)}); });
}

TEST_P(LongOutage, EndsCallsOnAQuorum) {
    const redis_server healthy{{.password = GetParam()}};
    expect_calls_to_end([&] {
        const quorum masters{connection{options(server.tcp())}, connection{options(healthy.tcp())}};
        return [masters](const std::string& name) { return calls_of(redlock{masters, name, {1h}}); };
    });
}

}  // namespace
}  // namespace tranca::testing
