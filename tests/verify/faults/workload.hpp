// What one client process of the fault programme does: its settings, and the locks that it acquires.
//
//     const workload load{{.kind = "numbered", .urls = {url}, .limit = 3}};
//     tranca::guard held = load.next(random, 0).from.try_acquire_for(20ms);
//
// Kinds: mutex, fair (a mutex with fairness), semaphore, numbered (a semaphore with numbers and fences), shared, multi,
// quorum, mixed (all but the quorum, each with a name of its own); of the ladder px and guarded_semaphore, and naive
// and clock_semaphore, whose flaws must be found.
//
// With pace::steady the options are drawn at random, and each thread keeps to one kind. "mixed" then includes the quorum
// if there are several servers.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include <tranca/async.hpp>
#include <tranca/tranca.hpp>

template <>
struct nlohmann::adl_serializer<std::chrono::milliseconds> {
    static void to_json(json& text, std::chrono::milliseconds time) { text = time.count(); }
    static void from_json(const json& text, std::chrono::milliseconds& time) {
        time = std::chrono::milliseconds{text.get<std::int64_t>()};
    }
};

namespace tranca::faults_test {

/// dense: somebody always wants the lock. sparse: all clients at once, then nobody for a while, so that a lost notice
/// is not made up for by the next client. brief: another name every 25 ms and one attempt each, so that C9 has few
/// attempts to search through. steady: long waits, and holds that leave the processors idle.
enum class pace { dense, sparse, brief, steady };

/// What a client does wrong on purpose, for the checkers to find.
enum class mistake {
    none,
    ignores_the_end,   // of its lease
    deletes_the_key,   // instead of releasing it
    exchanges_fences,  // has a smaller one each time
    returns_late,
    removes_the_ttl,
    hides_the_loss,  // when it releases
};

struct workload_settings {
    std::string kind{"mutex"};
    std::vector<std::string> urls{};
    std::string file{};      // of the history
    std::string resource{};  // socket of the fenced register
    std::uint64_t seed{1};
    std::int64_t client{0};
    std::int64_t threads{1};
    milliseconds ttl{400};
    milliseconds wait{100};
    milliseconds hold{4};  // at most
    std::int64_t limit{1};
    faults_test::pace pace{faults_test::pace::dense};
    faults_test::mistake mistake{faults_test::mistake::none};
    milliseconds command_timeout{300};
    milliseconds time_limit{60};  // of a quorum

    // For pace::steady.
    std::int64_t keepers{0};     // further threads; each holds a lock of its own for longer than the ttl
    bool uses_async{true};       // for some of the turns
    std::string order_file{};    // of the sick client; see sickness.hpp
    milliseconds sick_time{0};   // how long a sickness lasts
    std::string crowded_lock{};  // "fair", "semaphore" or "shared"
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(workload_settings, kind, urls, file, resource, seed, client, threads, ttl, wait,
                                   hold, limit, pace, mistake, command_timeout, time_limit, keepers, uses_async,
                                   order_file, sick_time, crowded_lock)

inline constexpr const char* large_value_key = "large_value";

/// An executor that runs a completion on the library's thread.
inline void run_inline(const std::function<void()>& completion) { completion(); }

/// One acquisition to come.
struct turn {
    std::vector<std::string> names;
    acquirable from;
    std::int64_t permits{0};                   // of a semaphore
    std::optional<shared_mutex> changes_by{};  // a reader and a writer may change sides
    bool shared{false};
    lease_options lease{};
};

/// Thread-safe.
class workload {
public:
    explicit workload(workload_settings settings, const client_options& options = {});

    [[nodiscard]] turn next(std::mt19937_64& random, std::int64_t thread) const;
    /// Returns a turn that only one client can hold at a time. Semaphores have a single permit.
    [[nodiscard]] turn exclusive_turn(const lease_options& lease) const;
    [[nodiscard]] std::vector<std::string> kinds() const;
    [[nodiscard]] client& redis() const { return clients_.front(); }

private:
    [[nodiscard]] lease_options draw_lease(std::mt19937_64& random) const;
    [[nodiscard]] turn make_turn(const std::string& kind, const std::string& name, const lease_options& lease,
                                 std::mt19937_64& random) const;

    workload_settings settings_;
    lease_options lease_;
    mutable std::vector<client> clients_;
    std::optional<quorum_mutex> quorum_;  // one, which remembers its last fence
};

}  // namespace tranca::faults_test
