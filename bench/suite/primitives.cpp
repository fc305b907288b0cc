// One thread acquires and releases each primitive. Its baseline sends the same commands through raw hiredis,
// except that it runs scripts with the slightly cheaper EVALSHA.
//
// In primitive_shared_connection, 16 threads with separate locks share one connection at a round-trip time of 1 ms,
// whereas the baseline has a connection per thread.

#include <atomic>
#include <thread>

#include <fmt/format.h>

#include <tranca/tranca.hpp>

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

class naive_baseline final : public set_nx_lock {
public:
    using set_nx_lock::set_nx_lock;

private:
    bool try_acquire() override { return redis_.call({"SETNX", key_, token_}).integer() == 1; }
};

class timeout_baseline final : public set_nx_lock {
public:
    using set_nx_lock::set_nx_lock;

private:
    bool try_acquire() override {
        return redis_.call({"SETNX", key_, token_}).integer() == 1 &&
               redis_.call({"PEXPIRE", key_, ttl_}).integer() == 1;
    }
};

class fenced_baseline final : public set_nx_lock {
public:
    using set_nx_lock::set_nx_lock;

private:
    bool try_acquire() override {
        return !redis_.call({"EVALSHA", script_, "2", key_, fences_, token_, ttl_}).is_nil();
    }

    std::string fences_ = key_ + ":fences";
    std::string script_ = redis_.load(
        "if redis.call('GET', KEYS[1]) then return nil end "
        "local id = redis.call('XADD', KEYS[2], 'MAXLEN', '0', '*', 'f', '1') "
        "if redis.call('PTTL', KEYS[2]) < 30000 then redis.call('PEXPIRE', KEYS[2], '30000') end "
        "redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) return id");
};

// Locks two names. It runs uncontended, so it need not wait.
class multi_baseline final : public lock {
public:
    multi_baseline(raw_connection& redis, const std::string& name, const client_settings& settings)
        : redis_(redis), first_(name + ":a"), second_(name + ":b"), ttl_(std::to_string(settings.lease.count())) {}

    void acquire() override {
        token_ = random_token();
        redis_.call({"EVALSHA", acquire_script_, "2", first_, second_, token_, ttl_});
    }

    bool release() override {
        return redis_.call({"EVALSHA", release_script_, "2", first_, second_, token_}).integer() == 2;
    }

private:
    raw_connection& redis_;
    std::string first_;
    std::string second_;
    std::string ttl_;
    std::string token_;
    std::string acquire_script_ = redis_.load(
        "for _, key in ipairs(KEYS) do if redis.call('GET', key) then return 0 end end "
        "for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1], 'NX', 'PX', ARGV[2]) end return 1");
    std::string release_script_ = redis_.load(
        "local count = 0 for _, key in ipairs(KEYS) do "
        "if redis.call('GET', key) == ARGV[1] then count = count + redis.call('DEL', key) end end return count");
};

// Base class of the baselines for the book's semaphores. They run uncontended, so they need not handle a full
// semaphore.
class semaphore_baseline : public lock {
public:
    semaphore_baseline(raw_connection& redis, const std::string& name, const client_settings& settings)
        : redis_(redis),
          holders_(name),
          lease_(settings.lease),
          release_script_(redis.load("local score = redis.call('ZSCORE', KEYS[1], ARGV[1]) "
                                     "if KEYS[2] then redis.call('ZREM', KEYS[2], ARGV[1]) end "
                                     "redis.call('ZREM', KEYS[1], ARGV[1]) "
                                     "return score and tonumber(score) > tonumber(ARGV[2]) and 1 or 0")) {}

protected:
    // As in "Redis in Action", scores are the client's wall-clock time in seconds.
    static std::string seconds_ago(milliseconds time) {
        const auto time_point = std::chrono::system_clock::now() - time;
        return fmt::format("{:.6f}", std::chrono::duration<double>(time_point.time_since_epoch()).count());
    }

    raw_connection& redis_;
    std::string holders_;
    milliseconds lease_;
    std::string release_script_;
    std::string token_;
};

class clock_baseline final : public semaphore_baseline {
public:
    using semaphore_baseline::semaphore_baseline;

    void acquire() override {
        token_ = random_token();
        redis_.send({"MULTI"});
        redis_.send({"ZREMRANGEBYSCORE", holders_, "-inf", seconds_ago(lease_)});
        redis_.send({"ZADD", holders_, seconds_ago({}), token_});
        redis_.send({"ZRANK", holders_, token_});
        redis_.call({"EXEC"});
    }

    bool release() override {
        return redis_.call({"EVALSHA", release_script_, "1", holders_, token_, seconds_ago(lease_)}).integer() == 1;
    }
};

class fair_baseline : public semaphore_baseline {
public:
    using semaphore_baseline::semaphore_baseline;

    void acquire() override {
        token_ = random_token();
        redis_.send({"MULTI"});
        redis_.send({"ZREMRANGEBYSCORE", holders_, "-inf", seconds_ago(lease_)});
        redis_.send({"ZINTERSTORE", owners_, "2", owners_, holders_, "WEIGHTS", "1", "0"});
        redis_.send({"INCR", counter_});
        const auto number = redis_.call({"EXEC"})[2].integer();
        redis_.send({"MULTI"});
        redis_.send({"ZADD", holders_, seconds_ago({}), token_});
        redis_.send({"ZADD", owners_, std::to_string(number), token_});
        redis_.send({"ZRANK", owners_, token_});
        redis_.call({"EXEC"});
    }

    bool release() override {
        return redis_.call({"EVALSHA", release_script_, "2", holders_, owners_, token_, seconds_ago(lease_)})
                   .integer() == 1;
    }

private:
    std::string owners_ = holders_ + ":owner";
    std::string counter_ = holders_ + ":counter";
};

class guarded_baseline final : public fair_baseline {
public:
    guarded_baseline(raw_connection& redis, const std::string& name, const client_settings& settings)
        : fair_baseline(redis, name, settings), helper_lock_(redis, name, settings) {}

    void acquire() override {
        redis_.call({"ZCOUNT", holders_, "(" + seconds_ago(lease_), "+inf"});
        helper_lock_.acquire();
        fair_baseline::acquire();
        helper_lock_.release();
    }

private:
    set_nx_lock helper_lock_;
};

class atomic_baseline final : public lock {
public:
    atomic_baseline(raw_connection& redis, const std::string& name, const client_settings& settings)
        : redis_(redis), key_(name), ttl_(std::to_string(settings.lease.count())) {}

    void acquire() override {
        token_ = random_token();
        redis_.call({"EVALSHA", acquire_script_, "1", key_, token_, "1", ttl_});
    }

    bool release() override { return redis_.call({"EVALSHA", release_script_, "1", key_, token_}).integer() == 1; }

private:
    raw_connection& redis_;
    std::string key_;
    std::string ttl_;
    std::string token_;
    std::string acquire_script_ = redis_.load(
        "local time = redis.call('TIME') local now = time[1] * 1000 + math.floor(time[2] / 1000) "
        "if redis.call('ZCOUNT', KEYS[1], now + 1, '+inf') >= tonumber(ARGV[2]) then return 0 end "
        "redis.call('ZADD', KEYS[1], now + ARGV[3], ARGV[1]) redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now) "
        "return redis.call('PEXPIREAT', KEYS[1], redis.call('ZRANGE', KEYS[1], -1, -1, 'WITHSCORES')[2])");
    std::string release_script_ = redis_.load(
        "local time = redis.call('TIME') local now = time[1] * 1000 + math.floor(time[2] / 1000) "
        "local expiry = redis.call('ZSCORE', KEYS[1], ARGV[1]) redis.call('ZREM', KEYS[1], ARGV[1]) "
        "local last = redis.call('ZRANGE', KEYS[1], -1, -1, 'WITHSCORES')[2] "
        "if last then redis.call('PEXPIREAT', KEYS[1], last) end "
        "return expiry and tonumber(expiry) > now and 1 or 0");
};

template <class Primitive>
Primitive make_primitive(const connection& redis, const std::string& name, const client_settings& settings) {
    if constexpr (std::is_same_v<Primitive, naive_lock>) return {redis, name};
    else if constexpr (std::is_same_v<Primitive, multi_lock>)
        return {redis, {name + ":a", name + ":b"}, {.ttl = settings.lease}};
    else if constexpr (std::is_base_of_v<counting_semaphore, Primitive>)
        return {redis, name, 1, {.ttl = settings.lease}};
    else return {redis, name, {.ttl = settings.lease}};
}

template <class Primitive, class Baseline, class Guard = guard>
bool add_stage(const std::string& title) {
    const auto make_client = [](const client_settings& settings) -> lock_factory {
        const connection redis{settings.servers.front()};
        return [=](const std::string& name) {
            return std::make_unique<tranca_lock<Primitive, Guard>>(make_primitive<Primitive>(redis, name, settings));
        };
    };
    return add("primitive_" + title, {},
               {raw_hiredis<Baseline>(), {.name = "tranca", .make_client = make_client, .thread_safe = false}});
}

const bool stages =
    add_stage<naive_lock, naive_baseline>("naive_lock") && add_stage<timeout_lock, timeout_baseline>("timeout_lock") &&
    add_stage<px_lock, set_nx_lock>("px_lock") && add_stage<fenced_lock, fenced_baseline>("fenced_lock") &&
    add_stage<multi_lock, multi_baseline>("multi_lock") &&
    add_stage<clock_semaphore, clock_baseline>("clock_semaphore") &&
    add_stage<fair_semaphore, fair_baseline>("fair_semaphore") &&
    add_stage<guarded_semaphore, guarded_baseline>("guarded_semaphore") &&
    add_stage<atomic_semaphore, atomic_baseline>("atomic_semaphore") &&
    add_stage<px_lock, set_nx_lock, renewing_guard>("renewing_guard");

// A connection opens another context only when all are busy, so one warm-up cycle per thread could leave some to be
// opened during the measurement. These threads keep sending until the slowest has completed several round trips.
void open_contexts(const connection& redis, int count) {
    constexpr int round_trips = 5;
    std::atomic<int> unfinished{count};
    std::vector<std::jthread> threads;
    for (int i = 0; i < count; ++i) {
        threads.emplace_back([&] {
            for (int sent = 1; unfinished > 0; ++sent) {
                redis.command({"PING"});
                if (sent == round_trips) --unfinished;
            }
        });
    }
}

lock_factory make_shared_connection(const client_settings& settings) {
    const connection redis{settings.servers.front()};
    open_contexts(redis, settings.threads);
    return [=](const std::string& name) {
        return std::make_unique<tranca_lock<px_lock>>(make_primitive<px_lock>(redis, name, settings));
    };
}

const bool shared_connection =
    add("primitive_shared_connection", {.threads = 16, .names = 16, .servers = deployment::rtt_1ms, .operations = 800},
        {raw_hiredis<set_nx_lock>(), {"tranca", make_shared_connection}});

}  // namespace
}  // namespace tranca::bench
