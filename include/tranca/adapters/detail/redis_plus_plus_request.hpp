#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include <sw/redis++/redis++.h>

#include <tranca/adapters/detail/forwarding_session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Runs one command through redis-plus-plus, at most once.
class redis_plus_plus_request {
public:
    explicit redis_plus_plus_request(const command_words& words) {
        for (const auto word : words)
            arguments_ << sw::redis::StringView{word.data(), word.size()};
    }

    template <class Client>
    reply run(Client& client, std::string_view key) {
        try {
            return exchange(client, sw::redis::StringView{key.data(), key.size()});
        } catch (const sw::redis::Error& failure) {
            if (progress_ == progress::redirected && !is<sw::redis::IoError>(failure))
                return make_error_reply("TRYAGAIN the Cluster nodes disagree about the hash slot");
            if (is<sw::redis::RedirectionError>(failure))
                throw error(errc::server, "a Cluster needs sw::redis::RedisCluster");
            if (is<sw::redis::ReplyError>(failure)) return make_error_reply(failure.what());
            throw translate(failure);
        }
    }

private:
    enum class progress { unsent, sent, redirected };

    // Thrown to carry a reply out of RedisCluster::command(), which would otherwise wait for the reply that our
    // callback has already read.
    struct answered {
        reply result;
    };

    reply exchange(sw::redis::Redis& client, sw::redis::StringView /*key*/) {
        return reply{client.command([this](sw::redis::Connection& server) { send(server); })};
    }

    // RedisCluster::command() calls its callback again after a redirect, but also after a lost reply, when the command
    // may already have run. The callback can tell the two cases apart only if it reads the reply itself.
    reply exchange(sw::redis::RedisCluster& client, sw::redis::StringView key) {
        try {
            client.command([this](sw::redis::Connection& node, sw::redis::StringView) { send_and_receive(node); }, key);
        } catch (const answered& answer) {
            return answer.result;
        } catch (const sw::redis::Error&) {
            if (!lost_reply_) throw;
        }
        throw lost_reply_.value();
    }

    void send_and_receive(sw::redis::Connection& node) {
        if (lost_reply_) throw error{*lost_reply_};
        send(node);
        try {
            throw answered{reply{node.recv()}};
        } catch (const sw::redis::Error& failure) {
            if (is<sw::redis::RedirectionError>(failure)) progress_ = progress::redirected;
            if (!is<sw::redis::ReplyError>(failure)) lost_reply_ = translate(failure);
            throw;  // This makes the client refresh its slot map.
        }
    }

    void send(sw::redis::Connection& server) {
        progress_ = progress::sent;
        server.send(arguments_);
    }

    [[nodiscard]] error translate(const sw::redis::Error& failure) const {
        const auto message = printable(failure.what(), 500);
        if (progress_ != progress::sent) return {errc::connect_failed, message};
        return {is<sw::redis::TimeoutError>(failure) ? errc::timeout : errc::connection_lost, message,
                effect::in_doubt};
    }

    template <class Type>
    [[nodiscard]] static bool is(const sw::redis::Error& failure) noexcept {
        return dynamic_cast<const Type*>(&failure) != nullptr;
    }

    sw::redis::CmdArgs arguments_;
    progress progress_ = progress::unsent;
    std::optional<error> lost_reply_;
};

/// Makes the client replace its idle connections to the server of `key`. The client's pool lends connections in
/// rotation, so all idle connections have been visited as soon as it lends a newly created one.
template <class Client>
void discard_idle_connections(Client& client, std::string_view key) {
    struct visited {
        bool was_old;
    };
    const auto failed_at = std::chrono::steady_clock::now();
    const auto visit = [&](sw::redis::Connection& server, sw::redis::StringView) {
        const bool is_old = server.create_time() < failed_at;
        if (is_old) server.invalidate();
        throw visited{is_old};  // The client would otherwise wait for a reply.
    };
    constexpr int max_pool_size = 1'000;
    for (int i = 0; i < max_pool_size; ++i) {
        try {
            client.command(visit, sw::redis::StringView{key.data(), key.size()});
        } catch (const visited& result) {
            if (!result.was_old) return;
        } catch (const sw::redis::Error&) {
            return;  // The next request reports that the server is down.
        }
    }
}

/// Runs one command, and discards the client's idle connections after READONLY or a lost reply. A restart, failover or
/// silent drop affects the whole pool, so a retry would otherwise just find the next broken connection.
template <class Client>
reply run_on_redis_plus_plus(Client& client, const command_words& words, std::string_view key) {
    try {
        auto result = redis_plus_plus_request{words}.run(client, key);
        if (!result.is_error()) return result;
        const auto failure = error_from_reply(result.text(), runs_a_script(words.front()));
        if (failure.reason() == errc::read_only) discard_idle_connections(client, key);
        return result;
    } catch (const error& failure) {
        if (failure.in_doubt()) discard_idle_connections(client, key);
        throw;
    }
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
