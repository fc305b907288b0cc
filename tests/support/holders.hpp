// Detects violations of mutual exclusion: two holders of a lock, or more holders than permits.
//
//     critical_section section{server};
//     const auto held = lock.acquire();
//     section.enter_and_leave();  // Fails the test if another thread is inside.
//
// holder_set defines the invariants. critical_section checks them while a test runs, and find_conflicts() checks them
// on a recorded history.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "support/redis_server.hpp"

namespace tranca::testing {

enum class mode { exclusive, counted, shared };  // A counted hold uses permits of a semaphore.

/// Describes what a client believes it holds.
struct held_lock {
    std::vector<std::string> names{"thing"};
    tranca::testing::mode mode = tranca::testing::mode::exclusive;
    std::int64_t weight = 1;
    std::vector<std::int64_t> permit_numbers{};
};

/// Tracks the current holders. An exclusive holder must be the only one, and counted holders must neither exceed the
/// limit nor share a permit number. This class is not thread-safe.
class holder_set {
public:
    explicit holder_set(std::int64_t limit) : limit_{limit} {}

    /// Records a hold, replacing any earlier one of this holder. Returns a description of the violation, if any.
    [[nodiscard]] std::optional<std::string> enter(std::size_t holder, const held_lock& held);
    void leave(std::size_t holder) { holds_.erase(holder); }

    [[nodiscard]] bool contains(std::size_t holder) const { return holds_.count(holder) != 0; }
    [[nodiscard]] std::size_t size() const { return holds_.size(); }

private:
    [[nodiscard]] std::optional<std::string> conflict_on(const std::string& name, const held_lock& held) const;

    std::int64_t limit_;
    std::map<std::size_t, held_lock> holds_;
};

/// Fails the test if more than `limit` holders are inside at once. This class is thread-safe.
class critical_section {
public:
    explicit critical_section(redis_server& server, std::int64_t limit = 1)
        : server_{server}, mode_{limit == 1 ? mode::exclusive : mode::counted}, holders_{limit} {}

    /// Stays inside for one round trip to the server, which gives a conflicting holder time to enter.
    void enter_and_leave(const std::vector<std::string>& names = {"thing"});

    /// These are for coroutines, which await their own round trip in between. Pass the result of enter() to leave().
    [[nodiscard]] std::size_t enter(const std::vector<std::string>& names = {"thing"});
    void leave(std::size_t entry);

    [[nodiscard]] std::size_t entries() const;
    [[nodiscard]] std::size_t max_holders() const;

private:
    redis_server& server_;
    const mode mode_;
    mutable std::mutex mutex_;
    holder_set holders_;
    std::size_t entries_ = 0;
    std::size_t max_holders_ = 0;
    bool has_failed_ = false;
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
