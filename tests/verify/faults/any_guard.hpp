// A guard of either tier, so that one worker can exercise both.
#pragma once

#include <tranca/guard.hpp>
#include <tranca/managed/guard.hpp>

namespace tranca::faults_test {

struct any_guard {
    [[nodiscard]] bool is_basic() const { return !basic_tier.empty(); }
    [[nodiscard]] bool empty() const { return client_tier.empty() && basic_tier.empty(); }
    [[nodiscard]] explicit operator bool() const { return client_tier || basic_tier; }
    [[nodiscard]] clock::time_point safe_until() const {
        return is_basic() ? basic_tier.safe_until() : client_tier.safe_until();
    }
    bool extend() { return is_basic() ? basic_tier.extend() : client_tier.extend(); }
    release_result release() { return is_basic() ? basic_tier.release() : client_tier.release(); }
    void abandon() { return is_basic() ? basic_tier.abandon() : client_tier.abandon(); }

    // At least one of these is empty.
    guard client_tier{};
    tranca::guard basic_tier{};
};

}  // namespace tranca::faults_test
