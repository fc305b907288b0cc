// The base fixture of the quorum_mutex tests provides five masters, of which each test uses as many as it needs.
//
//     using QuorumMutex = quorum_fixture;
//     TEST_F(QuorumMutex, NeedsAMajority) { node(1).sigkill(); EXPECT_TRUE(mine.lock().try_acquire()); }
//
// The servers are started once for the test binary and emptied before each test.
#pragma once

namespace tranca::testing {

/// Returns options with a long timeout, because a busy machine can exceed the default of at most 50 ms.
[[nodiscard]] inline quorum_options quorum_with_ttl(milliseconds ttl = 10s, milliseconds time_limit = 1s) {
    return {.ttl = ttl, .time_limit = time_limit, .label = "me"};
}

/// The clients of one simulated process, one per master.
class quorum_clients {
public:
    explicit quorum_clients(const std::vector<std::string>& urls) {
        for (const auto& url : urls)
            clients_.emplace_back(url);
    }

    [[nodiscard]] quorum_mutex lock(const quorum_options& options = quorum_with_ttl(),
                                    std::string_view name = "thing") const {
        return {std::span<const client>{clients_}, name, options};
    }
    [[nodiscard]] const client& operator[](std::size_t node) const { return clients_.at(node); }

private:
    std::vector<client> clients_;
};

class quorum_fixture : public ::testing::Test {
public:
    static redis_server& node(std::size_t number) { return shared_server(number); }

protected:
    quorum_fixture() {
        for (std::size_t i = 0; i < max_masters; ++i)
            node(i).clear();
    }

    [[nodiscard]] static std::vector<std::string> urls(std::size_t count) {
        std::vector<std::string> made;
        for (std::size_t i = 0; i < count; ++i)
            made.push_back(node(i).url());
        return made;
    }

    [[nodiscard]] static std::string value(std::size_t number) { return node(number).command({"GET", lock_key}).text; }
    [[nodiscard]] static bool exists(std::size_t number) {
        return node(number).checked_command({"EXISTS", lock_key}).integer == 1;
    }
    /// Returns how many of the first `count` masters have the lock key.
    [[nodiscard]] static std::size_t holding(std::size_t count) {
        std::size_t found = 0;
        for (std::size_t i = 0; i < count; ++i)
            if (exists(i)) ++found;
        return found;
    }
    /// Acquires the lock and waits until the first `count` masters have all granted it, not just a majority.
    [[nodiscard]] static guard held_on_all(const quorum_mutex& lock, std::size_t count) {
        // An earlier release may still be in flight.
        EXPECT_TRUE(eventually(generous_timeout, [&] { return holding(count) == 0; }));
        auto held = lock.acquire();
        // The timeout ends before a renewal could restore a missing key.
        EXPECT_TRUE(eventually(2s, [&] { return holding(count) == count; }));
        return held;
    }
    static void occupy(std::size_t number, milliseconds ttl = 60s) {
        node(number).checked_command({"SET", lock_key, "foreign", "PX", std::to_string(ttl.count())});
    }

    const quorum_clients mine{urls(3)};  // The clients connect on first use.

private:
    static constexpr std::size_t max_masters = 5;
};

}  // namespace tranca::testing
