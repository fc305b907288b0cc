// documented_rights: the ACL rules that the README lists for each primitive.
//
//     const account user = rights_for(server, {"~lock:*", acl::queue, acl::notices, acl::mutex});
#pragma once

#include <initializer_list>
#include <iterator>
#include <sstream>
#include <string>
#include <string_view>

#include "support/faults.hpp"

namespace tranca::testing {

namespace acl {

/// Every primitive but the ladder needs these.
inline constexpr std::string_view queue =
    "+eval +evalsha +time +del +pexpire +pttl +hget +hset +hdel +lindex +lpop +lpos +lrem +rpush";

/// Without these, waiters poll.
inline constexpr std::string_view notices = "&tranca:* +subscribe +publish +pubsub|numsub";

/// Also for multi_mutex.
inline constexpr std::string_view mutex = "+set +get +mget +xadd";
inline constexpr std::string_view quorum_mutex = "+set +get +mget +xadd +getex";
inline constexpr std::string_view elector = "+set +get +mget +xadd +xrevrange +persist";

inline constexpr std::string_view semaphore = "+zadd +zcard +zrange +zrem +zremrangebyscore +zscore";
inline constexpr std::string_view shared_mutex = "+zadd +zcard +zrange +zrem +zremrangebyscore +zscore +lpush";
inline constexpr std::string_view numbered_semaphore =
    "+zadd +zcard +zrange +zrem +zremrangebyscore +zscore +exists +hgetall +bitcount +bitpos +setbit";

/// For inspect(), find_locks(), holders() and available().
inline constexpr std::string_view inspect =
    "+eval +evalsha +type +exists +get +pttl +time +zrange +hget +hgetall +scan";

inline constexpr std::string_view ladder =
    "+eval +evalsha +set +setnx +get +mget +del +pexpire +pttl +ttl +multi +exec +incr +zadd +zrem +zrank +zscore "
    "+zremrangebyscore +zinterstore";

}  // namespace acl

/// An account with these rules and no others.
[[nodiscard]] inline account rights_for(redis_server& server, std::initializer_list<std::string_view> rule_lists) {
    std::stringstream rules{"resetchannels", std::ios::in | std::ios::out | std::ios::ate};
    for (const auto list : rule_lists)
        rules << ' ' << list;
    return rights(server, {std::istream_iterator<std::string>{rules}, {}});
}

}  // namespace tranca::testing
