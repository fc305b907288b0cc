// Which client holds what, and the first rule that was broken.
//
//     holders all{clients, limit};
//     all.enter(0, {{"thing"}, mode::exclusive, guard.fence()});
//     if (all.flaw()) ...                              // in words
//
// Rules: an exclusive holder is alone; there are no more permits than the limit, and no two have the same number; a
// fence is larger than those of all who held before its own acquire began (readers may share one).
#pragma once

namespace tranca::interleave {

enum class mode { exclusive, counted, shared };  // counted: against the limit

struct hold {
    std::vector<std::string> names;
    mode how = mode::exclusive;
    std::optional<std::uint64_t> fence{};
    std::vector<std::int64_t> permits{};  // their numbers
    std::int64_t weight = 1;
};

class holders {
public:
    holders(std::size_t clients, std::int64_t limit) : limit_(limit), clients_(clients) {}

    // What this client acquires from now on began after everything that was held so far.
    void begin_acquire(std::size_t client) { clients_[client].fences_before = fences_; }

    void enter(std::size_t client, const hold& claim) {
        for (const auto& name : claim.names) {
            auto used = claim.weight;
            for (std::size_t i = 0; i < clients_.size(); ++i) {
                const auto& other = clients_[i].held;
                if (i == client || !other || std::ranges::find(other->names, name) == other->names.end()) continue;
                used += other->weight;
                if (claim.how == mode::exclusive || other->how == mode::exclusive)
                    report("two hold " + name + ", and one of them should be alone");
                if (std::ranges::find_first_of(claim.permits, other->permits) != claim.permits.end())
                    report("two have the same permit of " + name);
            }
            if (claim.how == mode::counted && used > limit_)
                report(std::to_string(used) + " hold " + name + ", and the limit is " + std::to_string(limit_));
            if (!claim.fence) continue;
            const auto before = clients_[client].fences_before[name];
            if (*claim.fence < before || (*claim.fence == before && claim.how != mode::shared))
                report("the fence " + std::to_string(*claim.fence) + " is not above " + std::to_string(before));
            fences_[name] = std::max(fences_[name], *claim.fence);
        }
        clients_[client].held = claim;
        letters_ += static_cast<char>('A' + client);
    }

    void leave(std::size_t client) { clients_[client].held.reset(); }
    [[nodiscard]] bool is_holder(std::size_t client) const { return clients_[client].held.has_value(); }

    [[nodiscard]] const std::string& letters() const { return letters_; }  // of all who have entered

    void report(const std::string& flaw) {
        if (!flaw_) flaw_ = flaw;
    }
    [[nodiscard]] const std::optional<std::string>& flaw() const { return flaw_; }

private:
    using fences = std::map<std::string, std::uint64_t>;  // the largest of each name
    struct state {
        std::optional<hold> held;
        fences fences_before;
    };

    std::int64_t limit_;
    std::vector<state> clients_;
    fences fences_;
    std::string letters_;
    std::optional<std::string> flaw_;
};

}  // namespace tranca::interleave
