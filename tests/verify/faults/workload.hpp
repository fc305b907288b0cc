// The settings of a client, and the locks that it acquires.
//
//     const workload load{{.kind = "atomic_semaphore", .urls = {url}, .limit = 3}};
//     const turn next = load.next(random, 0);
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <tranca/acquirable.hpp>
#include <tranca/quorum.hpp>

namespace tranca::faults_test {

/// How often the clients request a lock.
///
///   dense   The lock is always contended.
///   sparse  Clients arrive in bursts, so that a later client cannot make up for a lost wakeup.
///   brief   Clients do not wait and the name changes every 25 ms, which keeps the linearizability check small.
///   steady  Clients always wait, and rest between their turns, so that many threads can run for minutes.
enum class pace { dense, sparse, brief, steady };

/// A deliberate client bug that the checkers must detect.
enum class injected_bug {
    none,
    ignores_expiry,
    deletes_the_key,  // instead of releasing it
    decreases_tokens,
    returns_late,
    removes_the_ttl,
    hides_the_loss,  // reports every release as successful
};

struct workload_settings {
    std::string kind{"px"};  // one of those in workload::make_turn(), "mixed" or "mixed_redlock"
    std::vector<std::string> urls{};
    std::string file{};      // the history file
    std::string resource{};  // socket of the fenced register
    std::uint64_t seed{1};
    std::int64_t client{0};
    std::int64_t threads{1};
    std::int64_t max_connections{16};
    std::uint64_t locks{1};  // the number of names from which each turn chooses
    milliseconds ttl{400};
    milliseconds wait{100};
    milliseconds hold{4};  // upper bound
    std::int64_t limit{1};
    faults_test::pace pace{faults_test::pace::dense};
    faults_test::injected_bug bug{faults_test::injected_bug::none};
    milliseconds command_timeout{300};
    milliseconds check_every{0};  // 0 for the library's default
};

/// These pass the settings to a client process.
[[nodiscard]] std::string settings_to_line(workload_settings settings);
[[nodiscard]] workload_settings settings_from_line(const std::string& line);

/// In the workload "mixed", each thread of a client keeps to one kind of lock and one hash tag. The tags belong to the
/// three masters of a cluster_set, and to their first 40 slots, which a fourth master takes over.
inline constexpr std::array mixed_kinds{"px", "fifo", "read_write", "atomic_semaphore", "renewed", "committed"};
inline constexpr std::array mixed_tags{"{awi}", "{aej}", "{anq}"};

/// In the workload "mixed_redlock", each thread of a client keeps to one lock. The first two threads use a plain and a
/// fenced redlock. Each of the others has a lock that one client keeps renewing, while all other clients wait for it.
inline constexpr std::array mixed_redlock_kinds{"redlock", "fenced_redlock", "renewed_redlock"};

/// The lock for one acquisition.
struct turn {
    std::vector<std::string> names;
    std::shared_ptr<const acquirable> lock;
    milliseconds ttl;
    bool is_permit{false};   // true for a semaphore
    bool shared{false};      // true for a reader
    bool is_renewed{false};  // held by a renewing_guard until the client exits
    bool commits{false};     // ends with commit() instead of release()
};

/// Chooses the turns of a client. All of its threads share one connection, and so wait in its local queues.
class workload {
public:
    explicit workload(const workload_settings& settings);

    [[nodiscard]] turn next(std::mt19937_64& random, std::size_t thread) const;
    /// Returns a turn that only one client can hold at a time. Semaphores have a single permit.
    [[nodiscard]] turn exclusive_turn(milliseconds ttl) const { return make_turn(settings_.kind, {"thing"}, ttl, 1); }
    void command(const arguments& name_and_arguments) const { redis_.command(name_and_arguments); }

private:
    [[nodiscard]] turn make_turn(const std::string& kind, const std::vector<std::string>& names, milliseconds ttl,
                                 std::int64_t limit) const;

    workload_settings settings_;
    connection redis_;
    std::optional<quorum> masters_;  // only for a redlock
};

}  // namespace tranca::faults_test
