#include "support/market.hpp"

#include <random>
#include <stdexcept>
#include <unordered_set>
#include <utility>

#include <fmt/format.h>

#include "support/servers.hpp"

namespace tranca::bench {
namespace {

// KEYS: market, inventory. ARGV: item, offer, price.
constexpr std::string_view list_in_one_script = R"lua(
if redis.call('SREM', KEYS[2], ARGV[1]) == 0 then return 0 end
return redis.call('ZADD', KEYS[1], ARGV[3], ARGV[2])
)lua";

// KEYS: market, buyer's hash, seller's hash, buyer's inventory. ARGV: item, offer.
constexpr std::string_view purchase_in_one_script = R"lua(
local price = redis.call('ZSCORE', KEYS[1], ARGV[2])
if not price or tonumber(price) > tonumber(redis.call('HGET', KEYS[2], 'funds')) then return 0 end
redis.call('HINCRBY', KEYS[3], 'funds', price)
redis.call('HINCRBY', KEYS[2], 'funds', '-' .. price)
redis.call('SADD', KEYS[4], ARGV[1])
return redis.call('ZREM', KEYS[1], ARGV[2])
)lua";

// Replaces ZRANDMEMBER, which Redis 6.0 lacks, and also takes one round trip.
basic::reply random_member(basic::connection& redis, const std::string& key) {
    constexpr std::string_view script =
        "local rank = ARGV[1] % math.max(redis.call('ZCARD', KEYS[1]), 1) "
        "return redis.call('ZRANGE', KEYS[1], rank, rank)[1]";
    thread_local std::minstd_rand random{std::random_device{}()};
    return redis.command({"EVAL", script, "1", key, std::to_string(random())});
}

std::string item_name(const std::string& creator, std::int64_t serial) { return fmt::format("{}-{}", creator, serial); }
std::string item_of(std::string_view offer) { return std::string(offer.substr(0, offer.find('.'))); }
std::string seller_of(const std::string& offer) { return offer.substr(offer.find('.') + 1); }
std::int64_t number_in(const basic::reply& text) { return std::stoll(text.text()); }

void require(bool invariant, const std::string& violation) {
    if (!invariant) throw std::runtime_error("invariant violated: " + violation);
}

void audit_money(basic::connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers) {
    std::int64_t surplus = 0;
    for (const auto& record : ledgers)
        surplus += number_in(redis.command({"HGET", keys.account(record.user), "funds"})) - trader::opening_funds;
    require(surplus == 0, fmt::format("the sum of all funds has changed by {}", surplus));
}

void audit_items(basic::connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers) {
    std::unordered_set<std::string> missing;
    for (const auto& record : ledgers)
        for (std::int64_t serial = 0; serial < record.created; ++serial)
            missing.insert(item_name(record.user, serial));

    const auto mark_found = [&missing](const basic::reply& members) {
        for (std::size_t i = 0; i < members.size(); ++i) {
            const auto item = item_of(members[i].text());
            require(missing.erase(item) == 1, item + " is in two places, or was never created");
        }
    };
    mark_found(redis.command({"ZRANGE", keys.market(), "0", "-1"}));
    for (const auto& record : ledgers) {
        const auto inventory = redis.command({"SMEMBERS", keys.inventory(record.user)});
        mark_found(inventory);
        require(std::cmp_equal(inventory.size(), record.created - record.listed + record.bought),
                "the inventory of " + record.user + " does not match its trades");
    }
    require(missing.empty(), fmt::format("{} items are missing", missing.size()));
}

}  // namespace

trader::trader(const basic::connection_options& where, market_keys keys, protection mode, const std::string& user)
    : redis_(std::make_unique<basic::connection>(where)),
      keys_(std::move(keys)),
      mode_(mode),
      record_{user},
      list_script_(redis_->command({"SCRIPT", "LOAD", list_in_one_script}).text()),
      purchase_script_(redis_->command({"SCRIPT", "LOAD", purchase_in_one_script}).text()) {
    redis_->command({"HSET", keys_.account(user), "funds", std::to_string(opening_funds)});
    has_zrandmember_ = !redis_->pipeline({{"ZRANDMEMBER", keys_.market(), "0"}}).front().is_error();
}

void trader::list_item() {
    if (record_.listed == record_.created) {
        std::vector<std::string> add_items{"SADD", keys_.inventory(record_.user)};
        for (int i = 0; i < 100; ++i)
            add_items.push_back(item_name(record_.user, record_.created++));
        redis_->command({add_items.begin(), add_items.end()});
    }
    if (try_listing(item_name(record_.user, record_.listed), std::to_string(1 + record_.listed % 100)))
        ++record_.listed;
}

bool trader::try_listing(const std::string& item, const std::string& price) {
    const auto offer = item + "." + record_.user;
    const auto inventory = keys_.inventory(record_.user);
    if (mode_ == protection::script)
        return redis_->command({"EVALSHA", list_script_, "2", keys_.market(), inventory, item, offer, price})
                   .integer() == 1;

    auto held = lock_for(offer);
    if (mode_ == protection::watch) redis_->command({"WATCH", inventory});
    if (redis_->command({"SISMEMBER", inventory, item}).integer() == 0) return false;
    return try_write(held, {{"ZADD", keys_.market(), price, offer}, {"SREM", inventory, item}});
}

std::optional<std::string> trader::pick_offer() {
    const auto offer =
        has_zrandmember_ ? redis_->command({"ZRANDMEMBER", keys_.market()}) : random_member(*redis_, keys_.market());
    if (offer.is_nil()) return std::nullopt;
    return offer.text();
}

trader::purchase trader::buy(const std::string& offer) {
    const auto result = try_purchase(offer);
    if (result == purchase::done) ++record_.bought;
    if (result == purchase::retry) ++record_.retries;
    return result;
}

trader::purchase trader::try_purchase(const std::string& offer) {
    const auto market = keys_.market();
    const auto buyer = keys_.account(record_.user);
    const auto seller = keys_.account(seller_of(offer));
    const auto inventory = keys_.inventory(record_.user);
    if (mode_ == protection::script) {
        const auto bought = redis_->command(
            {"EVALSHA", purchase_script_, "4", market, buyer, seller, inventory, item_of(offer), offer});
        return bought.integer() == 1 ? purchase::done : purchase::gone;
    }

    auto held = lock_for(offer);
    if (mode_ == protection::watch) redis_->command({"WATCH", market, buyer});
    const auto replies = redis_->pipeline({{"ZSCORE", market, offer}, {"HGET", buyer, "funds"}});
    const auto& price = replies[0];
    const auto& funds = replies[1];
    if (price.is_nil() || number_in(price) > number_in(funds)) {
        if (mode_ == protection::watch) redis_->command({"UNWATCH"});
        return purchase::gone;
    }
    const bool is_done = try_write(held, {{"HINCRBY", seller, "funds", price.text()},
                                          {"HINCRBY", buyer, "funds", std::to_string(-number_in(price))},
                                          {"SADD", inventory, item_of(offer)},
                                          {"ZREM", market, offer}});
    return is_done ? purchase::done : purchase::retry;
}

// Returns false if a watched key has changed. connection::transaction() would throw, which would penalize WATCH.
bool trader::try_write(basic::guard& held, std::vector<basic::connection::arguments> commands) {
    if (mode_ == protection::item_commit) {
        held.commit(commands);
        return true;
    }
    commands.insert(commands.begin(), basic::connection::arguments{"MULTI"});
    commands.push_back({"EXEC"});
    const auto result = redis_->pipeline(commands).back();
    if (result.is_error()) throw std::runtime_error(result.text());
    return !result.is_nil();
}

// Returns an empty guard in the modes that use no lock.
basic::guard trader::lock_for(const std::string& offer) const {
    if (mode_ == protection::watch || mode_ == protection::script) return {};
    const auto name = mode_ == protection::market_lock ? keys_.market() : keys_.market() + offer;
    // The book polls every millisecond, without backoff.
    return basic::px_lock{*redis_, name, {.ttl = std::chrono::seconds{120}, .max_poll = milliseconds{1}}}.acquire();
}

void audit_market(basic::connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers) {
    audit_money(redis, keys, ledgers);
    audit_items(redis, keys, ledgers);
}

void remove_market(basic::connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers) {
    for (const auto& record : ledgers)
        redis.command({"DEL", keys.account(record.user), keys.inventory(record.user)});
    redis.command({"DEL", keys.market()});
}

}  // namespace tranca::bench
