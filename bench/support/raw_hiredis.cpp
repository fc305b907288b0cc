#include "support/raw_hiredis.hpp"

#include <sys/random.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <stdexcept>
#include <thread>

#include <fmt/format.h>

namespace tranca::bench {
namespace {

// KEYS: lock, wake list. ARGV: owner token.
constexpr std::string_view delete_and_wake = R"lua(
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('DEL', KEYS[1], KEYS[2])
redis.call('RPUSH', KEYS[2], '')
return redis.call('PEXPIRE', KEYS[2], '1000')
)lua";

}  // namespace

std::string random_token() {
    std::array<std::uint64_t, 2> bits{};
    if (getentropy(bits.data(), sizeof bits) < 0) throw std::runtime_error("getentropy failed");
    return fmt::format("{:016x}{:016x}", bits[0], bits[1]);
}

void sleep_before_retry() { std::this_thread::sleep_for(milliseconds{1}); }

set_nx_lock::set_nx_lock(raw_connection& redis, const std::string& name, const client_settings& settings)
    : redis_(redis),
      key_("lock:" + name),
      ttl_(std::to_string(settings.lease.count())),
      release_script_(redis.load(compare_and_delete)) {}

void set_nx_lock::acquire() {
    token_ = random_token();
    while (!try_acquire())
        sleep_before_retry();
}

bool set_nx_lock::try_acquire() { return redis_.call({"SET", key_, token_, "NX", "PX", ttl_}).succeeded(); }

bool set_nx_lock::release() { return redis_.call({"EVALSHA", release_script_, "1", key_, token_}).integer() == 1; }

wake_list_lock::wake_list_lock(raw_connection& redis, const std::string& name, const client_settings& settings)
    : redis_(redis),
      key_("lock:" + name),
      wake_list_(key_ + ":wake"),
      ttl_(std::to_string(settings.lease.count())),
      release_script_(redis.load(delete_and_wake)) {}

void wake_list_lock::acquire() {
    token_ = random_token();
    // The next SET is pipelined behind BLPOP, so the server runs it as soon as the waiter is woken.
    while (!redis_.call({"SET", key_, token_, "NX", "PX", ttl_}).succeeded())
        redis_.send({"BLPOP", wake_list_, "5"});
}

bool wake_list_lock::release() {
    return redis_.call({"EVALSHA", release_script_, "2", key_, wake_list_, token_}).integer() == 1;
}

// The read is pipelined behind each attempt, and the release behind the write.
bool wake_list_lock::increment(const std::string& key) {
    token_ = random_token();
    for (bool must_wait = false;; must_wait = true) {
        if (must_wait) redis_.send({"BLPOP", wake_list_, "5"});
        redis_.send({"SET", key_, token_, "NX", "PX", ttl_});
        redis_.send({"GET", key});
        if (must_wait) redis_.receive();
        const auto attempt = redis_.receive();
        const auto value = redis_.receive();
        if (attempt.succeeded()) {
            redis_.send({"SET", key, successor(value.text())});
            return release();
        }
    }
}

}  // namespace tranca::bench
