#pragma once

// Decides which address of a single server's DNS name all connections use.
//
// No I/O. Not thread-safe.

#include <algorithm>
#include <cassert>

#include <tranca/managed/detail/topology/route_table.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class dns_policy {
public:
    using address = endpoint::address;

    /// Returns the addresses to probe, in order. The caller passes the first one that works to on_chosen().
    /// Returns none if current() needs no probe.
    [[nodiscard]] std::vector<address> on_answer(std::vector<address> addresses, const discovery_request& wanted) {
        assert(!addresses.empty());
        if (!current_ && addresses.size() == 1) current_ = addresses.front();
        const auto listed = std::find(addresses.begin(), addresses.end(), current_);
        // The round before a reconnect reports no failure either, but that does not mean that the address works.
        if (!wanted.failed.empty()) ++failures_;
        else if (wanted.cause == discovery_cause::poll) failures_ = 0;
        omissions_ = listed == addresses.end() ? omissions_ + 1 : 0;
        if (omissions_ > 0) {
            // Without a working connection, the address may already belong to another server.
            if (wanted.cause == discovery_cause::doubt) omissions_ = omissions_before_move;
            const bool may_stay = omissions_ < omissions_before_move;
            return may_stay ? std::vector<address>{} : with_timed_out_last(addresses);
        }
        if (wanted.failed.empty()) return {};
        // One broken connection is no reason to move, so the current address gets a second chance.
        std::rotate(addresses.begin(), failures_ > 1 ? listed + 1 : listed, addresses.end());
        return addresses;
    }

    void on_chosen(const address& chosen) {
        current_ = chosen;
        omissions_ = 0;
        timed_out_.clear();
    }

    /// Records that checking an address used up the round. Until the move succeeds, that address is probed last.
    void on_timed_out(const address& slow) {
        std::erase(timed_out_, slow);
        timed_out_.push_back(slow);
        if (timed_out_.size() > max_timed_out) timed_out_.erase(timed_out_.begin());
    }

    [[nodiscard]] const std::optional<address>& current() const noexcept { return current_; }
    [[nodiscard]] bool was_omitted() const noexcept { return omissions_ > 0; }

private:
    // A load balancer may answer with a different subset of its addresses each time.
    static constexpr unsigned omissions_before_move = 3;
    static constexpr std::size_t max_timed_out = 64;  // Bounds the memory if the addresses keep changing.

    [[nodiscard]] std::vector<address> with_timed_out_last(std::vector<address> addresses) const {
        for (const auto& timed_out : timed_out_) {
            const auto erased_count = std::erase(addresses, timed_out);
            if (erased_count > 0) addresses.push_back(timed_out);
        }
        return addresses;
    }

    std::optional<address> current_;
    std::vector<address> timed_out_;  // The most recent one is last.
    unsigned failures_ = 0;           // Since the last poll.
    unsigned omissions_ = 0;          // In consecutive rounds.
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
