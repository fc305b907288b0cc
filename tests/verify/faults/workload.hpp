// The settings of a client, and the locks that it acquires.
//
//     const auto load = make_workload({.kind = "atomic_semaphore", .urls = {url}, .limit = 3});
//     const turn next = load->next(random, 0);
//
// The core's kinds of lock are px, fenced, multi_lock, guarded_semaphore, atomic_semaphore and, for the controls, naive
// and clock_semaphore. managed/workload.cpp adds others.
//
// With pace::steady the lease options are random, and each thread always uses the same kind.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include <tranca/arguments.hpp>

#include "verify/faults/held_lock.hpp"

template <>
struct nlohmann::adl_serializer<std::chrono::milliseconds> {
    static void to_json(json& text, std::chrono::milliseconds time) { text = time.count(); }
    static void from_json(const json& text, std::chrono::milliseconds& time) {
        time = std::chrono::milliseconds{text.get<std::int64_t>()};
    }
};

namespace tranca::faults_test {

/// How often the clients request a lock.
///
///   dense   The lock is always contended.
///   sparse  Clients arrive in bursts, so that a later client cannot make up for a lost notification.
///   brief   Clients do not wait and the name changes every 25 ms, which keeps the linearizability check small.
///   steady  Waits and holds are long, which leaves the CPUs mostly idle.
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
    std::string kind{"mutex"};
    std::vector<std::string> urls{};
    std::string file{};      // the history file
    std::string resource{};  // socket of the fenced register
    std::uint64_t seed{1};
    std::int64_t client{0};
    std::int64_t threads{1};
    std::size_t max_queued_waiters{1'000'000};  // unbounded, so that a crowd makes a long queue on the server
    milliseconds ttl{400};
    milliseconds wait{100};
    milliseconds hold{4};  // upper bound
    std::int64_t limit{1};
    faults_test::pace pace{faults_test::pace::dense};
    faults_test::injected_bug bug{faults_test::injected_bug::none};
    milliseconds command_timeout{300};
    milliseconds time_limit{60};  // quorum_options::time_limit

    // For pace::steady.
    std::int64_t long_holders{0};  // extra threads that each hold an uncontended lock beyond its TTL
    bool uses_async{true};         // for some of the turns
    std::string request_file{};    // set for the degraded client; see managed/gray_failure.hpp
    milliseconds failure_duration{0};
    std::string crowded_lock{};  // "fair", "semaphore" or "shared"
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(workload_settings, kind, urls, file, resource, seed, client, threads, ttl, wait,
                                   hold, limit, pace, bug, command_timeout, time_limit, long_holders, uses_async,
                                   request_file, failure_duration, crowded_lock, max_queued_waiters)

inline constexpr const char* large_value_key = "large_value";

struct lease_terms {
    milliseconds ttl{};
    std::optional<milliseconds> renew_every{};  // zero for no renewal, or empty for the library's default
    milliseconds max_hold{};
    int replicas{0};  // how many have to acknowledge the grant
    bool replicates_renewals{false};
};

/// The lock and options for one acquisition.
struct turn {
    std::vector<std::string> names;
    std::function<any_guard(milliseconds wait, bool is_async, std::stop_token stop)> acquire;
    std::int64_t permits{0};  // of a semaphore
    bool can_change_mode{false};
    bool shared{false};
    lease_terms lease{};
};

/// Owns the connections of a client and chooses its turns. Thread-safe.
class workload {
public:
    virtual ~workload() = default;

    [[nodiscard]] virtual turn next(std::mt19937_64& random, std::int64_t thread) const = 0;
    /// Returns a turn that only one client can hold at a time. Semaphores have a single permit.
    [[nodiscard]] virtual turn exclusive_turn(const lease_terms& lease) const = 0;
    virtual void command(const arguments& name_and_arguments) const = 0;

    // For the gray failures of pace::steady.
    virtual void attach_this_thread(std::int64_t /*thread*/) const {}
    virtual void run_requested_gray_failure() const {}
};

[[nodiscard]] std::unique_ptr<workload> make_workload(const workload_settings& settings);

/// Returns a URL of the settings with their timeouts.
[[nodiscard]] std::string with_timeouts(const std::string& url, const workload_settings& settings);

/// Returns one or two of three names that begin with `name`, in random order.
[[nodiscard]] std::vector<std::string> some_names(const std::string& name, std::mt19937_64& random);

}  // namespace tranca::faults_test
