// A core or managed guard, so that one worker can exercise both.
#pragma once

#include <tranca/guard.hpp>
#include <tranca/managed/guard.hpp>

namespace tranca::faults_test {

struct any_guard {
    [[nodiscard]] bool is_core() const { return !core_guard.empty(); }
    [[nodiscard]] bool empty() const { return managed_guard.empty() && core_guard.empty(); }
    [[nodiscard]] explicit operator bool() const { return managed_guard || core_guard; }
    [[nodiscard]] clock::time_point safe_until() const {
        return is_core() ? core_guard.safe_until() : managed_guard.safe_until();
    }
    [[nodiscard]] std::uint64_t fence(const std::string& name) const {
        return (is_core() ? core_guard.fence() : managed_guard.fence(name)).value_or(0);
    }
    bool extend() { return is_core() ? core_guard.extend() : managed_guard.extend(); }
    release_result release() { return is_core() ? core_guard.release() : managed_guard.release(); }
    void abandon() { return is_core() ? core_guard.abandon() : managed_guard.abandon(); }

    // At least one of these is empty.
    managed::guard managed_guard{};
    tranca::guard core_guard{};
};

}  // namespace tranca::faults_test
