#include "support/holders.hpp"

#include <algorithm>
#include <tuple>

namespace tranca::testing {

std::optional<std::string> holder_set::enter(std::size_t holder, const held_lock& held) {
    leave(holder);
    std::optional<std::string> conflict;
    for (const auto& name : held.names)
        if (!conflict) conflict = conflict_on(name, held);
    holds_.emplace(holder, held);
    return conflict;
}

std::optional<std::string> holder_set::conflict_on(const std::string& name, const held_lock& held) const {
    std::int64_t used = 1;
    for (const auto& [holder, other] : holds_) {
        if (std::ranges::find(other.names, name) == other.names.end()) continue;
        if (held.mode == mode::exclusive || other.mode == mode::exclusive)
            return "two hold " + name + ", and one of them should be alone";
        ++used;
    }
    if (held.mode != mode::counted || used <= limit_) return std::nullopt;
    return std::to_string(used) + " hold " + name + ", and the limit is " + std::to_string(limit_);
}

std::vector<hold_conflict> find_conflicts(const std::vector<recorded_hold>& holds, std::int64_t limit) {
    std::vector<std::tuple<std::int64_t, bool, std::size_t>> changes;  // On a tie, ends sort before beginnings.
    for (std::size_t index = 0; index < holds.size(); ++index) {
        if (holds[index].end <= holds[index].begin) continue;
        changes.emplace_back(holds[index].begin, true, index);
        changes.emplace_back(holds[index].end, false, index);
    }
    std::ranges::sort(changes);
    holder_set holders{limit};
    std::vector<hold_conflict> conflicts;
    for (const auto& [time, is_begin, index] : changes) {
        if (!is_begin) holders.leave(index);
        else if (const auto text = holders.enter(index, holds[index].held)) conflicts.push_back({index, *text});
    }
    return conflicts;
}

}  // namespace tranca::testing
