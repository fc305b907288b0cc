// Tracks which client holds which lock, and remembers the first violation.
//
//     holders all{clients, limit};
//     all.enter(0, {{"thing"}, mode::exclusive, guard.fence()});
//     if (all.violation()) ...
//
// In addition to the rules in support/holders.hpp, a fencing token must be larger than those of all clients that held
// the lock before the acquire began. Readers may share a token.
#pragma once

namespace tranca::interleave {

using testing::mode;

struct hold {
    std::vector<std::string> names;
    mode how = mode::exclusive;
    std::optional<std::uint64_t> fence{};
};

class holders {
public:
    holders(std::size_t clients, std::int64_t limit) : holding_(limit), fences_before_(clients) {}

    // Marks the start of an acquire, whose fencing token must exceed all tokens seen so far.
    void begin_acquire(std::size_t client) { fences_before_[client] = fences_; }

    void enter(std::size_t client, const hold& claim) {
        if (const auto conflict = holding_.enter(client, {claim.names, claim.how})) report(*conflict);
        for (const auto& name : claim.names) {
            if (!claim.fence) continue;
            const auto before = fences_before_[client][name];
            if (*claim.fence < before || (*claim.fence == before && claim.how != mode::shared))
                report("the fencing token " + std::to_string(*claim.fence) + " is not above " + std::to_string(before));
            fences_[name] = std::max(fences_[name], *claim.fence);
        }
        letters_ += static_cast<char>('A' + client);
    }

    void leave(std::size_t client) { holding_.leave(client); }

    [[nodiscard]] const std::string& letters() const { return letters_; }  // all holders so far, in order

    void report(const std::string& violation) {
        if (!violation_) violation_ = violation;
    }
    [[nodiscard]] const std::optional<std::string>& violation() const { return violation_; }

private:
    using fences = std::map<std::string, std::uint64_t>;  // the largest fencing token for each name

    testing::holder_set holding_;
    std::vector<fences> fences_before_;  // for each client
    fences fences_;
    std::string letters_;
    std::optional<std::string> violation_;
};

}  // namespace tranca::interleave
