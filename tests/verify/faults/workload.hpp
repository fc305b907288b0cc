// The settings of a client, and the locks that it acquires.
//
//     const workload load{{.kind = "numbered", .urls = {url}, .limit = 3}};
//     const turn next = load.next(random, 0);
//
// The kinds of lock are mutex, fair (a FIFO mutex), semaphore, numbered (a semaphore with numbered permits), shared,
// multi and quorum. "mixed" uses all of these, but the quorum only if there are several servers. The core adds
// px, fenced, multi_lock, guarded_semaphore, atomic_semaphore and, for the controls, naive and clock_semaphore.
//
// With pace::steady the lease options are random, and each thread always uses the same kind.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <variant>
#include <vector>

#include <nlohmann/json.hpp>

#include <tranca/managed.hpp>
#include <tranca/managed/async.hpp>
#include <tranca/tranca.hpp>

template <>
struct nlohmann::adl_serializer<std::chrono::milliseconds> {
    static void to_json(json& text, std::chrono::milliseconds time) { text = time.count(); }
    static void from_json(const json& text, std::chrono::milliseconds& time) {
        time = std::chrono::milliseconds{text.get<std::int64_t>()};
    }
};

#include "managed/support/lease_fields.hpp"

namespace tranca::faults_test {

using namespace managed;
using managed::acquirable;
using managed::guard;
using managed::semaphore_options;
using managed::detail::lease_options;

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
    std::string request_file{};    // set for the degraded client; see gray_failure.hpp
    milliseconds failure_duration{0};
    std::string crowded_lock{};  // "fair", "semaphore" or "shared"
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(workload_settings, kind, urls, file, resource, seed, client, threads, ttl, wait,
                                   hold, limit, pace, bug, command_timeout, time_limit, long_holders, uses_async,
                                   request_file, failure_duration, crowded_lock, max_queued_waiters)

inline constexpr const char* large_value_key = "large_value";

/// An executor that runs a completion on the library's thread.
inline void run_inline(const std::function<void()>& completion) { completion(); }

using first_lock = std::shared_ptr<const tranca::acquirable>;

/// The lock and options for one acquisition.
struct turn {
    std::vector<std::string> names;
    std::variant<acquirable, first_lock> from;
    std::int64_t permits{0};                   // of a semaphore
    std::optional<shared_mutex> upgradable{};  // set if the holder can upgrade or downgrade
    bool shared{false};
    lease_options lease{};
};

/// Owns the connections of a client and chooses its turns. Thread-safe.
class workload {
public:
    explicit workload(workload_settings settings, const client_options& options = {});

    [[nodiscard]] turn next(std::mt19937_64& random, std::int64_t thread) const;
    /// Returns a turn that only one client can hold at a time. Semaphores have a single permit.
    [[nodiscard]] turn exclusive_turn(const lease_options& lease, const replicas& wanted = {}) const;
    [[nodiscard]] std::vector<std::string> kinds() const;
    [[nodiscard]] client& redis() const { return clients_.front(); }

private:
    [[nodiscard]] const tranca::connection& core_connection() const;  // shared by all threads
    [[nodiscard]] lease_options random_lease(std::mt19937_64& random) const;
    [[nodiscard]] turn make_turn(const std::string& kind, const std::string& name, const lease_options& lease,
                                 std::mt19937_64& random) const;

    workload_settings settings_;
    lease_options lease_;
    mutable std::vector<client> clients_;
    mutable std::mutex connection_mutex_;
    mutable std::optional<tranca::connection> connection_;
    std::optional<quorum_mutex> quorum_;  // reused because it remembers its last fencing token
};

}  // namespace tranca::faults_test
