#pragma once

// The marketplace of "Redis in Action", sections 4.4 and 6.2. It uses the book's keys, with a prefix added:
//
//     market:           sorted set of ITEM.SELLER, scored by price
//     inventory:USER    set of items
//     users:USER        hash with the field "funds"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <tranca/tranca.hpp>

#include "support/raw_connection.hpp"

namespace tranca::bench {

/// The concurrency control that keeps trades from interfering with each other.
enum class protection {
    watch,        ///< WATCH and MULTI, with a retry after each conflict (table 6.1 of the book).
    market_lock,  ///< One px_lock for the whole market (table 6.2).
    item_lock,    ///< One px_lock per item (table 6.3).
    item_commit,  ///< Like item_lock, but writes and releases with guard::commit() (not in those tables).
    item_read,    ///< Like item_commit, but reads in the acquire with px_lock::reading() (not in those tables).
    script,       ///< One Lua script per trade (not in those tables).
};

struct market_keys {
    std::string prefix;

    [[nodiscard]] std::string market() const { return prefix + "market:"; }
    [[nodiscard]] std::string inventory(const std::string& user) const { return prefix + "inventory:" + user; }
    [[nodiscard]] std::string account(const std::string& user) const { return prefix + "users:" + user; }
};

/// A client-side record of one user's trades, which the audit compares with the data in Redis.
struct ledger {
    std::string user;
    std::int64_t created = 0;  ///< The number of items created, which are named USER-0, USER-1, and so on.
    std::int64_t listed = 0;
    std::int64_t bought = 0;
    std::int64_t retries = 0;  ///< The number of purchases that were aborted by a conflict.
};

/// One user of the market, with its own connection. Not thread-safe.
///
/// The modes without a lock use raw hiredis, and the others send everything through the connection of their
/// locks, as an application would. Both pipeline the same commands.
class trader {
public:
    static constexpr std::int64_t opening_funds = 1'000'000'000'000;

    /// Connects to the server and gives the user its opening funds.
    trader(const connection_options& where, market_keys keys, protection mode, const std::string& user);

    /// Puts the next item of the inventory on the market, after creating more items if all have been listed.
    void list_item();

    /// Returns a random offer in the form ITEM.SELLER, or std::nullopt if the market is empty.
    [[nodiscard]] std::optional<std::string> pick_offer();

    enum class purchase { done, gone, retry };

    /// Makes one attempt to buy an offer.
    purchase buy(const std::string& offer);

    [[nodiscard]] const ledger& record() const { return record_; }

private:
    std::vector<reply> begin_trade(guard& held, const std::string& offer,
                                   const std::vector<raw_connection::command>& reads);
    reply call(const raw_connection::command& command);
    std::vector<reply> pipeline(const std::vector<raw_connection::command>& commands);
    bool try_write(guard& held, const std::vector<raw_connection::command>& commands);
    bool try_listing(const std::string& item, const std::string& price);
    purchase try_purchase(const std::string& offer);

    // Exactly one of the two connections is set.
    std::unique_ptr<raw_connection> raw_;
    std::unique_ptr<connection> redis_;
    market_keys keys_;
    protection mode_;
    ledger record_;
    std::string list_script_;
    std::string purchase_script_;
    bool has_zrandmember_ = true;
};

/// Throws std::runtime_error unless the total funds are unchanged and every item is in exactly one place.
void audit_market(connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers);

void remove_market(connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers);

}  // namespace tranca::bench
