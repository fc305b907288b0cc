#pragma once

#include <atomic>
#include <exception>
#include <string>
#include <utility>
#include <vector>

#include <tranca/basic/adapter.hpp>
#include <tranca/detail/basic/session.hpp>
#include <tranca/detail/common/scripted_transaction.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Restores an error reply that another client has turned into an exception.
[[nodiscard]] inline basic::reply make_error_reply(std::string_view message) {
    struct reply_with_text : redisReply {
        std::string text;
    };
    const auto result = std::make_shared<reply_with_text>();
    result->text = message;
    result->type = REDIS_REPLY_ERROR;
    result->str = result->text.data();
    result->len = result->text.size();
    return basic::reply{result};
}

/// A session that passes each command to a function of the application.
class forwarding_session final : public session {
public:
    explicit forwarding_session(basic::adapter client) : client_(std::move(client)) {
        if (!client_.run) throw error(errc::invalid_argument, "the command function must not be empty");
    }

    std::vector<basic::reply> pipeline(const std::vector<command_words>& commands,
                                       const hiredis::undo_command& /*undo*/) override {
        std::vector<basic::reply> replies;
        try {
            for (const auto& each : commands)
                replies.push_back(send(each));
        } catch (const error& failure) {
            if (replies.empty()) throw;
            throw with_effect(failure, effect::in_doubt);
        }
        return replies;
    }

    // MULTI and EXEC could reach different connections of a pool.
    basic::reply transaction(std::vector<command_words> commands, const hiredis::undo_command& /*undo*/) override {
        const auto script = std::string{run_commands_function} + "return (run_commands(1))";
        const scripted_transaction request{commands, {}, {}};
        auto replies = command(request.eval(script));
        require_all_succeeded(replies, commands);
        return replies;
    }

    // A restart or an idle timeout takes longer than this, and a busy connection is spared the extra request.
    bool may_be_stale() const noexcept override {
        return os::time_with_suspensions() - last_reply_.load() > milliseconds{100};
    }

    bool can_reconnect() const noexcept override { return true; }
    bool is_thread_safe() const noexcept override { return client_.is_thread_safe; }
    bool may_resend() const noexcept override { return client_.sends != basic::delivery::at_most_once; }

private:
    basic::reply send(const command_words& words) try {
        const os::sigpipe_guard no_sigpipe{
            os::no_socket};  // Clients that are built on hiredis leave that to their callers.
        basic::reply result = client_.run(words, routing_key_of(words));
        last_reply_ = os::time_with_suspensions();
        return result;
    } catch (const error&) {
        throw;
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

    const basic::adapter client_;
    std::atomic<std::chrono::nanoseconds> last_reply_{std::chrono::nanoseconds::zero()};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
