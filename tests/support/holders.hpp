// holders: how every test detects two holders of a lock, or more holders than permits.
//
//     critical_section section{server};              // for threads; the test fails if two are inside
//     const auto held = lock.acquire();
//     section.enter_and_leave();                                // stays inside for a round trip
//
// holder_set has the rules. critical_section applies them while a test runs, and find_conflicts() afterwards.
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

enum class mode { exclusive, counted, shared };  // counted: against the limit

/// What a client says that it holds.
struct held_lock {
    std::vector<std::string> names{"thing"};
    testing::mode mode = testing::mode::exclusive;
    std::int64_t weight = 1;
    std::vector<std::int64_t> permit_numbers{};
};

/// An exclusive holder is alone. Counted holders keep the limit, and no two have the same number. Not thread-safe.
class holder_set {
public:
    explicit holder_set(std::int64_t limit) : limit_{limit} {}

    /// Replaces what this holder held before. Returns the rule that is broken now.
    [[nodiscard]] std::optional<std::string> enter(std::size_t holder, const held_lock& held);
    void leave(std::size_t holder) { holds_.erase(holder); }

    [[nodiscard]] bool contains(std::size_t holder) const { return holds_.contains(holder); }
    [[nodiscard]] std::size_t size() const { return holds_.size(); }

private:
    [[nodiscard]] std::optional<std::string> conflict_on(const std::string& name, const held_lock& held) const;

    std::int64_t limit_;
    std::map<std::size_t, held_lock> holds_;
};

/// Fails the test if more are inside than `limit`. Thread-safe.
class critical_section {
public:
    explicit critical_section(redis_server& server, std::int64_t limit = 1)
        : server_{server}, mode_{limit == 1 ? mode::exclusive : mode::counted}, holders_{limit} {}

    /// Enters, waits for a round trip to the server, and leaves. So a second holder has time to come in.
    void enter_and_leave(const std::vector<std::string>& names = {"thing"});

    /// For a coroutine, which awaits a round trip of its own in between. enter() returns the argument of leave().
    [[nodiscard]] std::size_t enter(const std::vector<std::string>& names = {"thing"});
    void leave(std::size_t entry);

    [[nodiscard]] std::size_t entries() const;
    [[nodiscard]] std::size_t most_inside() const;

private:
    redis_server& server_;
    const mode mode_;
    mutable std::mutex mutex_;
    holder_set holders_;
    std::size_t entries_ = 0;
    std::size_t most_inside_ = 0;
    bool has_failed_ = false;
};

/// Held from `begin` to just before `end`, in any unit of time.
struct recorded_hold {
    std::int64_t begin;
    std::int64_t end;
    held_lock held{};
};

struct hold_conflict {
    std::size_t index;  // of the hold that began later
    std::string text;
};

[[nodiscard]] std::vector<hold_conflict> find_conflicts(const std::vector<recorded_hold>& holds,
                                                        std::int64_t limit = 1);

}  // namespace tranca::testing
