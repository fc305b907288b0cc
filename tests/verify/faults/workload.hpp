// What one client process of the fault programme does: its settings, and the locks that it acquires.
//
//     const workload load{{.kind = "numbered", .urls = {url}, .limit = 3}};
//     tranca::guard held = load.next(random).from.try_acquire_for(20ms);
//
// Kinds: mutex, fair (a mutex with fairness), semaphore, numbered (a semaphore with numbers and fences), shared, multi,
// quorum, mixed (all but the quorum, each with a name of its own); of the ladder px and guarded_semaphore, and naive
// and clock_semaphore, whose flaws must be found.
#pragma once

#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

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
/// attempts to search through.
enum class pace { dense, sparse, brief };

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
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(workload_settings, kind, urls, file, resource, seed, client, threads, ttl, wait,
                                   hold, limit, pace, mistake)

/// One acquisition to come.
struct turn {
    std::vector<std::string> names;
    acquirable from;
    std::int64_t permits{0};                   // of a semaphore
    std::optional<shared_mutex> changes_by{};  // a reader and a writer may change sides
    bool shared{false};
};

/// Thread-safe.
class workload {
public:
    explicit workload(workload_settings settings);

    [[nodiscard]] turn next(std::mt19937_64& random) const;
    [[nodiscard]] client& redis() const { return clients_.front(); }

private:
    workload_settings settings_;
    lease_options lease_;
    mutable std::vector<client> clients_;
    std::optional<quorum_mutex> quorum_;  // one, which remembers its last fence
};

}  // namespace tranca::faults_test
