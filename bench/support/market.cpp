#include "support/market.hpp"

#include <random>
#include <stdexcept>
#include <unordered_set>
#include <utility>

#include <fmt/format.h>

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

// Replaces ZRANDMEMBER, which Redis 6.0 lacks. KEYS: market. ARGV: a random number.
constexpr std::string_view random_member = R"lua(
local rank = ARGV[1] % math.max(redis.call('ZCARD', KEYS[1]), 1)
return redis.call('ZRANGE', KEYS[1], rank, rank)[1]
)lua";

std::string item_name(const std::string& creator, std::int64_t serial) { return fmt::format("{}-{}", creator, serial); }
std::string item_of(std::string_view offer) { return std::string(offer.substr(0, offer.find('.'))); }
std::string seller_of(const std::string& offer) { return offer.substr(offer.find('.') + 1); }

void require(bool invariant, const std::string& violation) {
    if (!invariant) throw std::runtime_error("invariant violated: " + violation);
}

void audit_money(connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers) {
    std::int64_t surplus = 0;
    for (const auto& record : ledgers)
        surplus += redis.command({"HGET", keys.account(record.user), "funds"}).integer() - trader::opening_funds;
    require(surplus == 0, fmt::format("the sum of all funds has changed by {}", surplus));
}

void audit_items(connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers) {
    std::unordered_set<std::string> missing;
    for (const auto& record : ledgers)
        for (std::int64_t serial = 0; serial < record.created; ++serial)
            missing.insert(item_name(record.user, serial));

    const auto mark_found = [&missing](const reply& members) {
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

trader::trader(const connection_options& where, market_keys keys, protection mode, const std::string& user)
    : keys_(std::move(keys)), mode_(mode), record_{user} {
    if (mode == protection::watch || mode == protection::script) raw_ = std::make_unique<raw_connection>(where);
    else redis_ = std::make_unique<connection>(where);
    list_script_ = call({"SCRIPT", "LOAD", list_in_one_script}).text();
    purchase_script_ = call({"SCRIPT", "LOAD", purchase_in_one_script}).text();
    has_zrandmember_ = !call({"COMMAND", "INFO", "ZRANDMEMBER"})[0].is_nil();
    call({"HSET", keys_.account(user), "funds", std::to_string(opening_funds)});
}

void trader::list_item() {
    if (record_.listed == record_.created) {
        std::vector<std::string> add_items{"SADD", keys_.inventory(record_.user)};
        for (int i = 0; i < 100; ++i)
            add_items.push_back(item_name(record_.user, record_.created++));
        call({add_items.begin(), add_items.end()});
    }
    if (try_listing(item_name(record_.user, record_.listed), std::to_string(1 + record_.listed % 100)))
        ++record_.listed;
}

bool trader::try_listing(const std::string& item, const std::string& price) {
    const auto offer = item + "." + record_.user;
    const auto inventory = keys_.inventory(record_.user);
    if (mode_ == protection::script)
        return call({"EVALSHA", list_script_, "2", keys_.market(), inventory, item, offer, price}).integer() == 1;

    guard held;
    if (mode_ == protection::watch) call({"WATCH", inventory});
    const auto replies = begin_trade(held, offer, {{"SISMEMBER", inventory, item}});
    if (replies[0].integer() == 0) return false;
    return try_write(held, {{"ZADD", keys_.market(), price, offer}, {"SREM", inventory, item}});
}

std::optional<std::string> trader::pick_offer() {
    thread_local std::minstd_rand random{std::random_device{}()};
    const auto offer = has_zrandmember_ ? call({"ZRANDMEMBER", keys_.market()})
                                        : call({"EVAL", random_member, "1", keys_.market(), std::to_string(random())});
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
        const auto bought =
            call({"EVALSHA", purchase_script_, "4", market, buyer, seller, inventory, item_of(offer), offer});
        return bought.integer() == 1 ? purchase::done : purchase::gone;
    }

    guard held;
    if (mode_ == protection::watch) call({"WATCH", market, buyer});
    const auto replies = begin_trade(held, offer, {{"ZSCORE", market, offer}, {"HGET", buyer, "funds"}});
    const auto& price = replies[0];
    const auto& funds = replies[1];
    if (price.is_nil() || price.integer() > funds.integer()) {
        if (mode_ == protection::watch) call({"UNWATCH"});
        return purchase::gone;
    }
    const bool is_done = try_write(held, {{"HINCRBY", seller, "funds", price.text()},
                                          {"HINCRBY", buyer, "funds", std::to_string(-price.integer())},
                                          {"SADD", inventory, item_of(offer)},
                                          {"ZREM", market, offer}});
    return is_done ? purchase::done : purchase::retry;
}

reply trader::call(const raw_connection::command& command) {
    return raw_ ? raw_->call(command) : redis_->command(command);
}

std::vector<reply> trader::pipeline(const std::vector<raw_connection::command>& commands) {
    if (redis_) return redis_->pipeline(commands);
    for (const auto& command : commands)
        raw_->send(command);
    std::vector<reply> replies;
    while (replies.size() < commands.size())
        replies.push_back(raw_->receive());
    return replies;
}

// Writes atomically in one round trip, and returns false if a watched key has changed.
bool trader::try_write(guard& held, const std::vector<raw_connection::command>& commands) {
    if (mode_ == protection::watch) {
        raw_->send({"MULTI"});
        for (const auto& command : commands)
            raw_->send(command);
        return !raw_->call({"EXEC"}).is_nil();
    }
    if (mode_ == protection::item_commit || mode_ == protection::item_read) held.commit(commands);
    else redis_->transaction(commands);
    return true;
}

// Stores the lock for an offer in `held` if the mode uses one, and returns the replies to `reads`.
std::vector<reply> trader::begin_trade(guard& held, const std::string& offer,
                                       const std::vector<raw_connection::command>& reads) {
    if (!redis_) return pipeline(reads);
    const auto name = mode_ == protection::market_lock ? keys_.market() : keys_.market() + offer;
    const px_lock lock{*redis_, name, {.ttl = std::chrono::seconds{120}}};  // Outlasts a pause of the machine.
    if (mode_ != protection::item_read) {
        held = lock.acquire();
        return pipeline(reads);
    }
    held = lock.reading(reads).acquire();
    std::vector<reply> replies;
    while (replies.size() < reads.size())
        replies.push_back(held.replies()[replies.size()]);
    return replies;
}

void audit_market(connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers) {
    audit_money(redis, keys, ledgers);
    audit_items(redis, keys, ledgers);
}

void remove_market(connection& redis, const market_keys& keys, const std::vector<ledger>& ledgers) {
    for (const auto& record : ledgers)
        redis.command({"DEL", keys.account(record.user), keys.inventory(record.user)});
    redis.command({"DEL", keys.market()});
}

}  // namespace tranca::bench
