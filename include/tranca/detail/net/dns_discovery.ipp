// Follows the DNS name of a single server. All connections use one of its addresses, for as long as that address works
// and the name still has it.

#include <tranca/detail/net/discovery.hpp>

#include <algorithm>

namespace tranca::inline v2_1::detail {

namespace {

class dns_discovery final : public discovery {
public:
    explicit dns_discovery(endpoint where) : where_(std::move(where)) {}

    topology discover(const std::vector<endpoint::address>& failed) override {
        const auto deadline = deadline_after(where_.connect_timeout);
        auto addresses = resolve(where_, deadline);
        // One broken connection is no reason to move, so the current address gets a second chance.
        const auto listed = std::ranges::find(addresses, current_);
        failures_ = failed.empty() ? 0 : failures_ + 1;
        if (listed != addresses.end())
            std::rotate(addresses.begin(), failures_ > 1 ? listed + 1 : listed, addresses.end());
        if (listed == addresses.end() || failures_ > 0)
            current_ = addresses.size() == 1 ? addresses.front() : first_reachable(where_, addresses, deadline);
        return {slot_map{address_of(where_)}, current_};
    }

private:
    const endpoint where_;
    endpoint::address current_;
    unsigned failures_ = 0;  // In consecutive rounds.
};

}  // namespace

std::unique_ptr<discovery> make_dns_discovery(const endpoint& where) { return std::make_unique<dns_discovery>(where); }

}  // namespace tranca::inline v2_1::detail
