#pragma once

#include <atomic>
#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <tranca/detail/protocol/scripted_transaction.hpp>
#include <tranca/detail/session/round_trip.hpp>
#include <tranca/detail/session/session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A reply with implicit constructors, so that a command_function can return any pointer that a reply can own. The
/// constructors of reply itself are explicit.
struct forwarded_reply : reply {
    template <class Result, class = std::enable_if_t<std::is_constructible_v<reply, Result>>>
    forwarded_reply(Result result) : reply(std::move(result)) {}
    forwarded_reply(void* result) : reply(static_cast<redisReply*>(result)) {}
};

/// Restores an error reply that another client has turned into an exception.
[[nodiscard]] inline reply make_error_reply(std::string_view message) {
    struct reply_with_text : redisReply {
        std::string text;
    };
    const auto result = std::make_shared<reply_with_text>();
    result->text = message;
    result->type = REDIS_REPLY_ERROR;
    result->str = result->text.data();
    result->len = result->text.size();
    return reply{result};
}

/// A session that passes each command to a function of the application.
class forwarding_session final : public session {
public:
    using function = std::function<forwarded_reply(const command_words& command, std::string_view key)>;

    forwarding_session(function run, bool may_resend, bool is_thread_safe)
        : run_(std::move(run)), may_resend_(may_resend), is_thread_safe_(is_thread_safe) {}

    std::vector<reply> pipeline(const std::vector<command_words>& commands, const send_options& /*options*/) override {
        std::vector<reply> replies;
        try {
            for (const auto& each : commands)
                replies.push_back(send(each));
        } catch (const error& failure) {
            if (replies.empty()) throw;
            throw with_effect(failure, effect::in_doubt);
        }
        return replies;
    }

    // Runs the transaction as one script, because a client with a pool could send MULTI and EXEC on different
    // connections.
    reply transaction(std::vector<command_words> commands, const send_options& /*options*/) override {
        const auto script = std::string{run_commands_function} + "return (run_commands(1))";
        const scripted_transaction request{commands, {}, {}};
        auto replies = command(request.eval(script));
        require_all_succeeded(replies, commands);
        return replies;
    }

    // A connection that has replied in the last 100 ms is assumed to be open, because a restart or an idle timeout
    // takes longer. A busy connection thus avoids the extra request that tests it before a commit.
    bool may_be_stale() const noexcept override {
        return os::time_with_suspensions() - last_reply_.load() > milliseconds{100};
    }

    bool may_resend() const noexcept override { return may_resend_; }
    bool is_thread_safe() const noexcept override { return is_thread_safe_; }

private:
    reply send(const command_words& words) {
        // Clients that are built on hiredis leave the handling of SIGPIPE to their callers.
        const os::sigpipe_guard no_sigpipe{os::no_socket};
        try {
            reply result = run_(words, routing_key_of(words));
            last_reply_ = os::time_with_suspensions();
            return result;
        } catch (const error& failure) {
            // Slice the exception on purpose. A subclass such as lease_lost, thrown by the application's function,
            // would seem to be about the caller's lock.
            throw error{failure};
        } catch (const std::exception& failure) {
            // Some clients throw the text of an error reply. Anything else is probably a broken connection.
            const std::string_view message = failure.what();
            const bool is_error_reply = starts_with(message, "ERR ") || code_of_first_word(message).has_value();
            if (is_error_reply) return make_error_reply(message);
            throw error(errc::connection_lost, printable(message, 500), effect::in_doubt);
        } catch (...) {
            if (!std::current_exception()) throw;  // The thread is being canceled.
            throw error(errc::connection_lost, "the client threw an unknown exception", effect::in_doubt);
        }
    }

    const function run_;
    const bool may_resend_;
    const bool is_thread_safe_;
    std::atomic<std::chrono::nanoseconds> last_reply_{std::chrono::nanoseconds::zero()};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
