#pragma once

// The marketplace of "Redis in Action", sections 4.4 and 6.2, with the book's keys behind a prefix:
//
//     market:           sorted set of ITEM.SELLER, scored by price
//     inventory:USER    set of items
//     users:USER        hash with the field "funds"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <tranca/basic.hpp>
#include <tranca/endpoint.hpp>

namespace tranca::bench {

/// What keeps two trades from interfering.
enum class protection {
    watch,        ///< WATCH and MULTI; a trade is tried again if somebody interfered. The book's table 6.1.
    market_lock,  ///< One basic::px_lock for the market. Table 6.2.
    item_lock,    ///< One basic::px_lock for each item. Table 6.3.
    script,       ///< Each trade is one Lua script. Not in the book.
};

struct market_keys {
    std::string prefix;

    [[nodiscard]] std::string market() const { return prefix + "market:"; }
    [[nodiscard]] std::string inventory(const std::string& user) const { return prefix + "inventory:" + user; }
    [[nodiscard]] std::string account(const std::string& user) const { return prefix + "users:" + user; }
};

/// What one user has done. The audit compares it with the data in Redis.
struct ledger {
    std::string user;
    std::int64_t made = 0;  ///< The user has made the items USER-0, USER-1, and so on.
    std::int64_t listed = 0;
    std::int64_t bought = 0;
    std::int64_t retries = 0;  ///< Of purchases.
};

/// One user of the market, with its own connection. Not thread-safe.
class trader {
public:
    static constexpr std::int64_t opening_funds = 1'000'000'000'000;

    /// Opens the user's account.
    trader(const endpoint& where, market_keys keys, protection mode, const std::string& user);

    /// Puts the next item of the inventory on the market. Makes more items if the inventory is empty.
    void list_item();

    /// A random member of the market, ITEM.SELLER. Empty: the market is empty.
    [[nodiscard]] std::optional<std::string> pick_offer();

    enum class purchase { done, gone, retry };

    /// One attempt to buy.
    purchase buy(const std::string& offer);

    [[nodiscard]] const ledger& record() const { return record_; }

private:
    [[nodiscard]] basic::guard lock_for(const std::string& offer) const;
    bool try_listing(const std::string& item, const std::string& price);
    purchase try_purchase(const std::string& offer);

    std::unique_ptr<basic::connection> redis_;
    market_keys keys_;
    protection mode_;
    ledger record_;
    std::string list_script_;
    std::string purchase_script_;
};

/// Throws std::runtime_error unless the money adds up, and every item that was made is in exactly one place.
void audit_market(basic::connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers);

void remove_market(basic::connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers);

}  // namespace tranca::bench
