// One client holds 2,000 locks and renews each twice a second. The elapsed time is fixed, so the meaningful results are
// `server_cpu_us` and `client_cpu_us`.

#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>

#include "managed/with_managed.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// The baseline's background thread, which renews all held locks in one pipeline on a dedicated connection.
class renewer {
public:
    explicit renewer(const client_settings& settings) : redis_(settings.servers.front()), lease_(settings.lease) {}

    void add(const std::string& key, const std::string& token) {
        const std::scoped_lock locked{mutex_};
        tokens_[key] = token;
    }

    void remove(const std::string& key) {
        const std::scoped_lock locked{mutex_};
        tokens_.erase(key);
    }

private:
    void run(const std::stop_token& stop) {
        const auto ttl = std::to_string(lease_.count());
        const auto script = redis_.load(
            "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end");
        std::condition_variable_any timer;
        std::unique_lock locked{mutex_};
        for (auto next = clock::now(); !stop.stop_requested();) {
            for (const auto& [key, token] : tokens_)
                redis_.send({"EVALSHA", script, "1", key, token, ttl});
            for (std::size_t i = 0; i < tokens_.size(); ++i)
                redis_.receive();
            timer.wait_until(locked, stop, next += lease_ / 3, [] { return false; });
        }
    }

    raw_connection redis_;
    milliseconds lease_;
    std::mutex mutex_;
    std::map<std::string, std::string> tokens_;  // Maps each lock's key to its owner token.
    std::jthread thread_{[this](const std::stop_token& stop) { run(stop); }};
};

class renewed_lock final : public set_nx_lock {
public:
    renewed_lock(raw_connection& redis, renewer& renewals, const std::string& name, const client_settings& settings)
        : set_nx_lock(redis, name, settings), renewals_(renewals) {}

    void acquire() override {
        set_nx_lock::acquire();
        renewals_.add(key_, token_);
    }

    bool release() override {
        renewals_.remove(key_);
        return set_nx_lock::release();
    }

private:
    renewer& renewals_;
};

lock_factory make_renewing_client(const client_settings& settings) {
    const auto redis = std::make_shared<raw_connection>(settings.servers.front());
    const auto renewals = std::make_shared<renewer>(settings);
    return [=](const std::string& name) { return std::make_unique<renewed_lock>(*redis, *renewals, name, settings); };
}

const bool many_renewals = add_with_peers(
    "renewals", {.kind = pattern::renewals, .names = 2000, .lease = milliseconds{1500}, .operations = 4000},
    {{"raw_hiredis", make_renewing_client, false}, tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
