// A guard of any library, so that one worker can exercise both the core and the managed locks.
#pragma once

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <vector>

#include <tranca/release_result.hpp>
#include <tranca/time.hpp>

namespace tranca::faults_test {

enum class mode_change { changed, refused, lost };

class held_lock {
public:
    virtual ~held_lock() = default;

    [[nodiscard]] virtual bool is_valid() const = 0;
    [[nodiscard]] virtual clock::time_point safe_until() const = 0;
    [[nodiscard]] virtual std::uint64_t fence(const std::string& name) const = 0;  // 0 if there is none
    virtual bool extend() = 0;
    virtual release_result release() = 0;
    virtual void abandon() = 0;

    // The core has none of these.
    [[nodiscard]] virtual std::vector<std::int64_t> permit_numbers() const { return {}; }
    [[nodiscard]] virtual std::stop_token lost() const { return {}; }
    virtual void release_after(milliseconds /*time*/) { throw std::logic_error{"the lock has no release_after()"}; }
    virtual mode_change upgrade(milliseconds /*wait*/, std::stop_token /*stop*/) { return mode_change::refused; }
    virtual mode_change downgrade() { return mode_change::refused; }
};

/// Null if the lock was busy.
using any_guard = std::unique_ptr<held_lock>;

}  // namespace tranca::faults_test
