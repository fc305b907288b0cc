// Searches for an order of all operations, each between its invocation and its reply, that explains every reply. This
// is Wing and Gong's linearizability check with Lowe's memoization, applied to locks, permits and fencing tokens.
//
// An operation whose reply was lost may have been executed at any time after it was sent, or never. If requests can be
// resent, an attempt may also have been granted and rolled back before its final reply.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "verify/faults/evidence.hpp"

namespace tranca::faults_test {

namespace {

enum class action { grant, find_busy, release, find_gone };

struct operation {
    action what;
    std::size_t owner;
    instant requested;
    instant replied;              // `never` if the operation may not have been executed
    bool is_before_reply{false};  // executed, if at all, before the acquire that has a reply
    bool has_known_fence{true};

    [[nodiscard]] bool is_optional() const { return replied == never; }
};

struct state {
    std::set<std::size_t> owners;
    std::int64_t held{0};
    bool shared{false};
    std::uint64_t fence{0};

    friend auto operator<=>(const state&, const state&) = default;
};

constexpr std::size_t max_attempts = 16;  // attempts on one lock; longer histories are skipped

// The search uses one bit per operation, and an attempt has up to four operations.
static_assert(4 * max_attempts <= 64);

class search {
public:
    search(const attempts& all, const rules& by) : all_{all}, by_{by} {
        for (std::size_t owner = 0; owner < all.size(); ++owner)
            add(all[owner], owner);
        std::ranges::stable_sort(todo_, {}, &operation::requested);
        for (std::size_t i = 0; i < todo_.size(); ++i)
            if (!todo_[i].is_optional() && todo_[i].what <= action::find_busy) reply_of_.emplace(todo_[i].owner, i);
    }

    bool run() { return continue_from(0, {}); }

private:
    void add(const attempt& acquisition, std::size_t owner) {
        if (acquisition.outcome == phase::unknown || by_.resends)
            for (const auto what : {action::grant, action::release})
                todo_.push_back(
                    {what, owner, acquisition.requested, never, acquisition.outcome != phase::unknown, false});
        if (acquisition.outcome == phase::failed && acquisition.wait == 0 && acquisition.busy)
            todo_.push_back({action::find_busy, owner, acquisition.requested, acquisition.replied});
        if (!acquisition.granted()) return;
        todo_.push_back({action::grant, owner, acquisition.requested, acquisition.replied});
        if (acquisition.release_requested == never) return;
        const bool is_known = acquisition.release_outcome != phase::unknown;
        todo_.push_back({acquisition.release_outcome == phase::failed ? action::find_gone : action::release, owner,
                         acquisition.release_requested, is_known ? acquisition.released : never});
    }

    [[nodiscard]] bool is_allowed(const operation& next, const state& now) const {
        const auto& acquisition = all_[next.owner];
        const bool is_owner = now.owners.contains(next.owner);
        const bool is_full = !(now.held > 0 && acquisition.shared && now.shared) && now.held >= by_.limit;
        switch (next.what) {
        case action::grant:
            return !is_owner && !is_full &&
                   (!next.has_known_fence || acquisition.fence == 0 || acquisition.fence >= now.fence);
        case action::find_busy: return is_full && !is_owner;
        case action::release: return is_owner;
        case action::find_gone: return !is_owner || by_.resends;
        }
        return false;
    }

    [[nodiscard]] state after(const operation& done, state now) const {
        const auto& acquisition = all_[done.owner];
        if (done.what == action::grant) {
            now.owners.insert(done.owner);
            ++now.held;
            now.shared = acquisition.shared;
            if (done.has_known_fence) now.fence = std::max(now.fence, acquisition.fence);
        } else if (done.what != action::find_busy && now.owners.erase(done.owner) > 0) {
            --now.held;
        }
        return now;
    }

    bool continue_from(std::uint64_t done, const state& now) {
        const auto is_done = [&](std::size_t i) { return (done >> i & 1U) != 0; };
        instant first_reply = never;
        for (std::size_t i = 0; i < todo_.size(); ++i)
            if (!is_done(i)) first_reply = std::min(first_reply, todo_[i].replied);
        if (first_reply == never) return true;
        if (!seen_.emplace(done, now).second) return false;
        for (std::size_t i = 0; i < todo_.size(); ++i) {
            const auto& next = todo_[i];
            if (is_done(i) || next.requested > first_reply || !is_allowed(next, now)) continue;
            const auto reply = reply_of_.find(next.owner);
            if (next.is_before_reply && reply != reply_of_.end() && is_done(reply->second)) continue;
            if (continue_from(done | std::uint64_t{1} << i, after(next, now))) return true;
        }
        return false;
    }

    const attempts& all_;
    const rules& by_;
    std::vector<operation> todo_;
    std::map<std::size_t, std::size_t> reply_of_;  // index of each owner's answered acquire
    std::set<std::pair<std::uint64_t, state>> seen_;
};

// The model has no expiry, but even a long lease can expire on a stalled machine.
bool may_have_expired(const attempts& all) {
    instant last = 0;
    for (const auto& acquisition : all)
        for (const auto end : {acquisition.replied, acquisition.released})
            if (end != never) last = std::max(last, end);
    return last - all.front().requested > all.front().lease * per_ms;
}

}  // namespace

bool is_searchable(const attempts& of_one_lock) {
    return of_one_lock.size() <= max_attempts && !may_have_expired(of_one_lock);
}

void check_linearizability(const evidence& of, const reporter& report) {
    if (!of.by.search) return;
    for (const auto& [lock, all] : of.locks)
        if (is_searchable(all) && !search{all, of.by}.run())
            report(lock, all.front().requested,
                   "no order of its " + std::to_string(all.size()) + " attempts explains the replies");
}

}  // namespace tranca::faults_test
