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
};

struct attempt {
    std::string lock;
    std::string id;
    std::int64_t process{0};
    bool shared{false};
    std::uint64_t fence{0};
    bool is_permit{false};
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

    /// A hold lasts from the reply to the first of: the release's invocation, the death of the process, the end of the
    /// lease.
    instant held_until{0};
    instant free_by{never};  // when the server can no longer hold a lock for this attempt

    [[nodiscard]] bool granted() const { return outcome == phase::ok; }
};

[[nodiscard]] inline bool exclude_each_other(const attempt& acquisition, const attempt& other) {
    return !acquisition.is_permit && !(acquisition.shared && other.shared);
}

using attempts = std::vector<attempt>;

struct evidence {
    evidence(const history& records, const rules& active_rules);

    const history& all;
    const rules& by;
    std::map<std::string, attempts> locks;  // each in the order of the invocations
    std::vector<interval> failovers;        // from the fault until all sentinels or nodes name the new master

    /// These return how long a process was paused, or the machine was stalled, between two moments.
    [[nodiscard]] instant stopped(std::int64_t process, instant from, instant to) const;
    [[nodiscard]] instant stalled(instant from, instant to) const;

private:
    std::vector<interval> stalls_;
};

/// A period in which a lock or permit was free while a client waited for it.
struct idle_span {
    instant from;
    instant length;
};
[[nodiscard]] std::vector<idle_span> idle_spans(const attempts& of_one_lock, std::int64_t permits);

/// Returns whether the attempts are few enough, and close enough in time, for the linearizability check.
[[nodiscard]] bool is_searchable(const attempts& of_one_lock);

// The checkers of liveness.cpp, linearizability.cpp and service.cpp; the others are in checker.cpp.
using reporter = std::function<void(const std::string& lock, instant when, const std::string& text)>;
void check_waits(const evidence& of, const reporter& report);
void check_results(const evidence& of, const reporter& report);
void check_linearizability(const evidence& of, const reporter& report);
void check_starvation(const evidence& of, const reporter& report);
void check_leases(const evidence& of, const reporter& report);
void check_lost_commits(const evidence& of, const reporter& report);
void check_extra_commits(const evidence& of, const reporter& report);
void check_errors(const evidence& of, const reporter& report);
void check_gaps(const evidence& of, const reporter& report);

}  // namespace tranca::faults_test
