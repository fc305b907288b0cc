#include "measure/holders.hpp"

#include <chrono>

#include <fmt/format.h>

namespace tranca::bench {

void add_holders(wire& redis, const std::string& name, int count) {
    const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
    for (int i = 1; i <= count; ++i) {
        const auto holder = fmt::format("{:032x}", i);
        redis.send("ZADD", name, fmt::format("{:.6f}", now.count()), holder);
        redis.send("ZADD", name + ":owner", i, holder);
        redis.next();
        redis.next();
    }
    redis.ask("SET", name + ":counter", count);
}

void add_permit_holders(wire& redis, const std::string& main_key, int count) {
    const auto over = std::chrono::duration_cast<std::chrono::milliseconds>(
                          (std::chrono::system_clock::now() + std::chrono::hours(24)).time_since_epoch())
                          .count();
    for (int i = 0; i < count; ++i) {
        redis.send("ZADD", main_key, over, fmt::format("{:032x}|{}|bench", i, i));
        redis.next();
    }
    redis.ask("PEXPIREAT", main_key, over + 60'000);
}

}  // namespace tranca::bench
