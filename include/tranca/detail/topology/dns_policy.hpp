#pragma once

// Decides which address of a single server's DNS name all connections use.
//
// No I/O. Not thread-safe.

#include <algorithm>
#include <cassert>

#include <tranca/detail/topology/route_table.hpp>

namespace tranca::inline v2_1::detail {

class dns_policy {
public:
    using address = endpoint::address;

    /// Returns the addresses to probe, in order. The caller reports each result to on_reached() or on_rejected().
    /// Returns none if current() needs no probe.
    [[nodiscard]] std::vector<address> on_answer(std::vector<address> addresses, const discovery_request& wanted) {
        assert(!addresses.empty());
        if (!current_ && addresses.size() == 1) current_ = addresses.front();
        const auto listed = std::find(addresses.begin(), addresses.end(), current_);
        failures_ = wanted.failed.empty() ? 0 : failures_ + 1;
        omissions_ = listed == addresses.end() ? omissions_ + 1 : 0;
        if (omissions_ > 0) {
            // Without a working connection, the address may already belong to another server.
            if (wanted.cause == discovery_cause::doubt) omissions_ = omissions_before_move;
            const bool may_stay = omissions_ < omissions_before_move;
            return may_stay ? std::vector<address>{} : with_rejected_last(addresses);
        }
        if (failures_ == 0) return {};
        // One broken connection is no reason to move, so the current address gets a second chance.
        std::rotate(addresses.begin(), failures_ > 1 ? listed + 1 : listed, addresses.end());
        return addresses;
    }

    void on_reached(const address& reachable) {
        current_ = reachable;
        omissions_ = 0;
        rejected_.clear();
    }

    /// Records that an address accepts connections but is not usable. Later rounds probe it last, because a server
    /// that never replies takes up a whole round.
    void on_rejected(const address& unusable) {
        std::erase(rejected_, unusable);
        rejected_.push_back(unusable);
        if (rejected_.size() > max_rejected) rejected_.erase(rejected_.begin());
    }

    [[nodiscard]] const std::optional<address>& current() const noexcept { return current_; }
    [[nodiscard]] bool was_omitted() const noexcept { return omissions_ > 0; }

private:
    // A load balancer may answer with a different subset of its addresses each time.
    static constexpr unsigned omissions_before_move = 3;
    static constexpr std::size_t max_rejected = 64;  // Bounds the memory if the addresses keep changing.

    [[nodiscard]] std::vector<address> with_rejected_last(std::vector<address> addresses) const {
        for (const auto& rejected : rejected_) {
            const auto erased_count = std::erase(addresses, rejected);
            if (erased_count > 0) addresses.push_back(rejected);
        }
        return addresses;
    }

    std::optional<address> current_;
    std::vector<address> rejected_;          // The most recent one is last.
    unsigned failures_ = 0, omissions_ = 0;  // In consecutive rounds.
};

}  // namespace tranca::inline v2_1::detail
