// Detects violations of mutual exclusion: two holders of a lock, or more holders than permits.
//
// holder_set defines the invariants, and find_conflicts() checks them on a recorded history.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace tranca::testing {

enum class mode { exclusive, counted, shared };  // A counted hold uses a permit of a semaphore.

/// Describes what a client believes it holds.
struct held_lock {
    std::vector<std::string> names{"thing"};
    tranca::testing::mode mode = tranca::testing::mode::exclusive;
};

/// Tracks the current holders. An exclusive holder must be the only one, and counted holders must not exceed the
/// limit. This class is not thread-safe.
class holder_set {
public:
    explicit holder_set(std::int64_t limit) : limit_{limit} {}

    /// Records a hold, replacing any earlier one of this holder. Returns a description of the violation, if any.
    [[nodiscard]] std::optional<std::string> enter(std::size_t holder, const held_lock& held);
    void leave(std::size_t holder) { holds_.erase(holder); }

private:
    [[nodiscard]] std::optional<std::string> conflict_on(const std::string& name, const held_lock& held) const;

    std::int64_t limit_;
    std::map<std::size_t, held_lock> holds_;
};

/// A hold during the half-open interval [begin, end), in any unit of time.
struct recorded_hold {
    std::int64_t begin;
    std::int64_t end;
    held_lock held{};
};

struct hold_conflict {
    std::size_t index;  // Identifies the hold that began later.
    std::string text;
};

[[nodiscard]] std::vector<hold_conflict> find_conflicts(const std::vector<recorded_hold>& holds,
                                                        std::int64_t limit = 1);

}  // namespace tranca::testing
