#include "market/script_trader.hpp"

#include <string_view>

namespace tranca::bench {
namespace {

// KEYS: market, the seller's inventory. ARGV: item, market member, price. Reply: 1 listed, 0 it is not in the
// inventory.
constexpr std::string_view list_item = R"lua(if redis.call('SREM', KEYS[2], ARGV[1]) == 0 then return 0 end
redis.call('ZADD', KEYS[1], ARGV[3], ARGV[2])
return 1)lua";

// KEYS: market, the buyer's account, the seller's account, the buyer's inventory. ARGV: item, market member.
// Reply: 1 bought, 0 it is not on the market or too dear.
constexpr std::string_view purchase_item = R"lua(local price = redis.call('ZSCORE', KEYS[1], ARGV[2])
if not price then return 0 end
local funds = tonumber(redis.call('HGET', KEYS[2], 'funds'))
if not funds or tonumber(price) > funds then return 0 end
redis.call('HINCRBY', KEYS[3], 'funds', price)
redis.call('HINCRBY', KEYS[2], 'funds', '-' .. price)
redis.call('SADD', KEYS[4], ARGV[1])
redis.call('ZREM', KEYS[1], ARGV[2])
return 1)lua";

}  // namespace

script_trader::script_trader(wire& redis, const market_keys& keys)
    : redis_(redis),
      keys_(keys),
      list_sha_(redis_.ask("SCRIPT", "LOAD", list_item).text()),
      buy_sha_(redis_.ask("SCRIPT", "LOAD", purchase_item).text()) {}

outcome script_trader::list(const std::string& item, int seller, int price) {
    const auto member = fmt::format("{}.{}", item, seller);
    const auto reply =
        redis_.ask("EVALSHA", list_sha_, 2, keys_.market(), keys_.inventory(seller), item, member, price);
    return reply.integer() == 1 ? outcome::done : outcome::gone;
}

outcome script_trader::buy(const offer& wanted, int buyer) {
    const auto member = fmt::format("{}.{}", wanted.item, wanted.seller);
    const auto reply = redis_.ask("EVALSHA", buy_sha_, 4, keys_.market(), keys_.account(buyer),
                                  keys_.account(wanted.seller), keys_.inventory(buyer), wanted.item, member);
    return reply.integer() == 1 ? outcome::done : outcome::gone;
}

}  // namespace tranca::bench
