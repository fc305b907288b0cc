// The fixture of most tests: an empty server, a direct connection, and one through a proxy that can fail.
// This header must be valid C++17.
#pragma once

#include <gmock/gmock.h>

#include <tranca/adapters/context.hpp>
#include <tranca/adapters/function.hpp>
#include <tranca/adapters/pool.hpp>
#include <tranca/tranca.hpp>

#include "support/common.hpp"

namespace tranca::testing {

[[nodiscard]] inline connection_options options_for(const address& server, milliseconds timeout = generous_timeout) {
    connection_options options;
    options.host = server.host;
    options.port = server.port;
    options.unix_socket = server.path;
    options.command_timeout = timeout;
    return options;
}

struct context_free {
    void operator()(redisContext* context) const noexcept { ::redisFree(context); }
};
using unique_context = std::unique_ptr<redisContext, context_free>;

/// Connects as an application would, with plain hiredis and no timeout.
[[nodiscard]] inline unique_context plain_context(const address& server) {
    return unique_context{::redisConnect(server.host.c_str(), server.port)};
}

/// An application's pool, which lends its contexts in rotation and replaces those that have failed.
class context_pool {
public:
    context_pool(std::function<redisContext*()> open, int size) : open_(std::move(open)) {
        for (int i = 0; i < size; ++i)
            idle_.emplace_back(open_());
    }

    context_pool(const address& server, int size)
        : context_pool([server] { return plain_context(server).release(); }, size) {}

    [[nodiscard]] redisContext* take() {
        std::unique_lock lock{mutex_};
        returned_.wait(lock, [this] { return !idle_.empty(); });
        auto context = std::move(idle_.front());
        idle_.pop_front();
        lock.unlock();
        if (context->err != 0) std::swap(*context, *unique_context{open_()});  // In place, as with redisReconnect().
        return context.release();
    }

    void give_back(redisContext* context) {
        const std::lock_guard lock{mutex_};
        idle_.emplace_back(context);
        returned_.notify_one();
    }

    [[nodiscard]] tranca::adapter adapter() {
        return pool_adapter([this] { return take(); }, [this](redisContext* context) { give_back(context); });
    }

private:
    const std::function<redisContext*()> open_;
    std::mutex mutex_;
    std::condition_variable returned_;
    std::deque<unique_context> idle_;
};

inline void run_on_threads(int count, const std::function<void()>& work) {
    std::vector<joining_thread> threads;
    for (int i = 0; i < count; ++i)
        threads.emplace_back(work);
}

class library_fixture : public redis_fixture {
protected:
    /// Deletes every key whose remaining TTL is at most `span`.
    void let_expire(milliseconds span = milliseconds::max()) {
        for (const auto& key : raw.keys()) {
            const auto left = raw.pttl(key);
            if (left >= 0 && left <= span.count()) raw.del(key);
        }
    }

    /// Returns the clock of a machine that is `skew` ahead of `wall`.
    [[nodiscard]] wall_clock clock_at(milliseconds skew) const {
        return [this, skew] { return wall + skew; };
    }

    std::chrono::system_clock::time_point wall = std::chrono::system_clock::now();  // Only the test advances it.
    connection redis{options_for(server.tcp())};
    tcp_proxy proxy{server.tcp()};
    connection proxied{options_for(proxy.where())};
};

}  // namespace tranca::testing
