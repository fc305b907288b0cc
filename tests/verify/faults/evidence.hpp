// The input of the checkers: the records of a history, grouped by acquire attempt.
#pragma once

#include <functional>
#include <limits>
#include <map>
#include <string>
#include <vector>

#include "verify/faults/checker.hpp"

namespace tranca::faults_test {

inline constexpr instant never = std::numeric_limits<instant>::max();

[[nodiscard]] inline std::string in_ms(instant time) { return std::to_string(time / per_ms) + " ms"; }

struct interval {
    instant from;
    instant to;

    [[nodiscard]] bool overlaps(const interval& other) const { return from < other.to && other.from < to; }
};

struct attempt {
    std::string lock;
    std::string id;
    std::int64_t process{0};
    std::int64_t thread{0};
    bool shared{false};
    bool has_several_names{false};
    std::uint64_t fence{0};
    std::vector<std::int64_t> permits{};
    std::int64_t lease{0};  // ms
    std::int64_t wait{0};   // ms
    std::int64_t wall{0};

    instant requested{0};
    instant replied{never};
    phase outcome{phase::unknown};
    bool busy{false};        // failed because the lock was busy
    instant valid_until{0};  // the latest expiry that the guard reported
    instant last_valid{0};   // when the guard last tested true
    instant extension_requested{0};
    instant revived{never};  // when an extension requested after expiry succeeded
    instant release_requested{never};
    instant released{never};
    phase release_outcome{phase::unknown};
    instant died{never};

    std::string error{};        // what the acquire threw
    instant promised_until{0};  // how long the lease options guarantee the lock
    instant lost_at{never};     // when its guard was found false
    instant unreported_at{0};   // when lost() was last seen untriggered
    instant kept_until{0};      // set by release_after()
    bool is_degraded{false};    // the thread or process was degraded at some point in lifetime()

    /// A hold lasts from the reply to the first of: the release's invocation, the death of the process, the end of the
    /// lease.
    instant held_until{0};
    instant free_by{never};  // when the server can no longer hold a lock for this attempt

    [[nodiscard]] bool granted() const { return outcome == phase::ok; }
    /// Returns the time from the acquire to the last reply. A dead process keeps its lease or ticket for one more TTL.
    [[nodiscard]] interval lifetime() const {
        const auto last_reply = granted() ? released : replied;
        return {requested, last_reply == never && died != never ? died + lease * per_ms : last_reply};
    }
    [[nodiscard]] std::int64_t weight() const {
        return permits.empty() ? 1 : static_cast<std::int64_t>(permits.size());
    }
};

using attempts = std::vector<attempt>;

struct evidence {
    evidence(const history& records, const rules& active_rules);

    const history& all;
    const rules& by;
    std::map<std::string, attempts> locks;  // each in the order of the invocations

    /// These return how long a process was paused, or the machine or a server was stalled, between two moments.
    [[nodiscard]] instant stopped(std::int64_t process, instant from, instant to) const;
    [[nodiscard]] instant stalled(instant from, instant to) const;

    /// Returns the periods in which the servers could not serve a lock's waiters, including the recovery time.
    [[nodiscard]] std::vector<interval> outages_of(const std::string& lock) const;

private:
    /// The period between the records that start and end a fault.
    struct episode {
        const record* begin;
        interval time;
    };

    [[nodiscard]] std::vector<episode> episodes(std::string_view begin, std::string_view end) const;
    [[nodiscard]] bool is_degraded(const attempt& acquisition) const;

    std::vector<episode> gray_failures_;
    std::vector<episode> outages_;
    std::vector<interval> stalls_;
};

/// A period in which a lock or permit was free while a client waited for it.
struct idle_span {
    instant from;
    instant length;
};
[[nodiscard]] std::vector<idle_span> idle_spans(const attempts& of_one_lock, std::int64_t limit);

/// Returns whether the attempts are few enough, and close enough in time, for the linearizability check.
[[nodiscard]] bool is_searchable(const attempts& of_one_lock);

// The checkers of liveness.cpp, linearizability.cpp and isolation.cpp; the others are in checker.cpp.
using reporter = std::function<void(const std::string& lock, instant when, const std::string& text)>;
void check_waits(const evidence& of, const reporter& report);
void check_results(const evidence& of, const reporter& report);
void check_linearizability(const evidence& of, const reporter& report);
void check_kept_leases(const evidence& of, const reporter& report);
void check_loss_reports(const evidence& of, const reporter& report);
void check_owners(const evidence& of, const reporter& report);
void check_starvation(const evidence& of, const reporter& report);
void check_scripts(const evidence& of, const reporter& report);

}  // namespace tranca::faults_test
