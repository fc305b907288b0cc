// The availability checker: while a client's master and its connection are healthy, a fault elsewhere neither fails its
// acquires nor delays them beyond max_acquire_time.
//
//     availability_checker checker{{set.url()}};
//     set.sentinel_process(0).freeze();
//     EXPECT_THAT(checker.run_for(20s), IsEmpty());
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include <tranca/managed.hpp>

namespace tranca::testing {

/// The bound for every single acquire. It allows 50 ms for the discovery after a new Sentinel subscription, and 100 ms
/// for early jumps of the virtual clock.
inline constexpr std::chrono::milliseconds max_acquire_time{150};

class availability_checker {
public:
    /// Lock names start with this hash tag, so that they share one shard of a Cluster.
    static constexpr const char* hash_tag = "{a}";

    /// Connects busy and mostly idle clients to each URL, which must not have a query string.
    explicit availability_checker(const std::vector<std::string>& urls);

    /// Lets all clients acquire free locks concurrently, and describes the violations in one line per affected client.
    /// If `unavailable_lock` is given, a second thread of each client keeps trying that lock, and is allowed to fail.
    [[nodiscard]] std::vector<std::string> run_for(std::chrono::milliseconds span,
                                                   const std::string& unavailable_lock = {});

private:
    struct probe {
        std::string description;
        client redis;
        std::chrono::milliseconds pause;  // Before each acquire.
        std::chrono::milliseconds wait;   // For try_acquire_for(), or zero for try_acquire().

        // These return a description of what went wrong, or an empty string.
        [[nodiscard]] std::string run_for(std::chrono::milliseconds span) const;
        [[nodiscard]] std::string acquire_once() const;
    };

    void add_probe(const std::string& url, std::chrono::milliseconds pause, std::chrono::milliseconds wait);

    std::vector<probe> probes_;
};

}  // namespace tranca::testing
