#pragma once

#include <exception>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <tranca/basic/adapter.hpp>
#include <tranca/detail/basic/backoff.hpp>
#include <tranca/detail/basic/session.hpp>
#include <tranca/detail/common/scripted_transaction.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A session on the application's pool or client. It has no mutable state, and therefore no mutex.
class forwarding_session final : public session {
public:
    explicit forwarding_session(basic::adapter client) : client_(std::move(client)) {
        if (!client_.run) throw error(errc::invalid_argument, "the command function must not be empty");
    }

    basic::reply run_command(const hiredis::command& words, sender from) override {
        require_forwardable(words);
        auto result = send(words);
        if (!result.is_error()) return result;
        if (starts_with(result.text(), "CROSSSLOT"))
            throw error(errc::server, "CROSSSLOT: in a Cluster, these keys need a common hash tag, as in \"{name}\"");
        throw hiredis::to_error(result, may_resend() ? effect::in_doubt : hiredis::effect_of(words, result, from),
                                from);
    }

    // MULTI and EXEC could reach different connections of a pool.
    basic::reply run_transaction(std::vector<hiredis::command> commands, sender from) override {
        const auto script = std::string{run_commands_function} + "return (run_commands(1))";
        const scripted_transaction arguments{commands, {}, {}};
        auto replies = run_command(arguments.eval(script), from);
        require_all_succeeded(replies, commands);
        return replies;
    }

    std::vector<basic::reply> pipeline(const std::vector<hiredis::command>& commands) override {
        for (const auto& each : commands)
            require_forwardable(each);
        std::vector<basic::reply> replies;
        try {
            for (const auto& each : commands)
                replies.push_back(send(each));
        } catch (const error& failure) {
            if (replies.empty()) throw;
            throw error(failure.reason(), failure.text(), effect::in_doubt);
        }
        return replies;
    }

    redisContext& connect() override { throw no_context(); }
    void reset(redisContext& /*context*/) override { throw no_context(); }
    connection_turn begin_attempt() override { return {}; }
    bool is_borrowed() const noexcept override { return false; }
    bool may_be_connected() const noexcept override { return true; }
    bool may_resend() const noexcept override { return client_.sends != basic::delivery::at_most_once; }

private:
    static error no_context() { return {errc::invalid_argument, "a connection with an adapter has no redisContext"}; }

    static void require_forwardable(const hiredis::command& words) {
        if (words.empty()) throw error(errc::invalid_argument, "a command must not be empty");
        if (changes_state(words))
            throw error(errc::invalid_argument,
                        std::string{words.front()} +
                            " cannot be forwarded, because the next command may use another connection");
    }

    // TRYAGAIN proves that the command did not run, and the slot migration that causes it is usually brief.
    basic::reply send(const hiredis::command& words) const {
        const auto deadline = deadline_after(milliseconds{1'000});
        backoff polling{milliseconds{1}, basic::default_max_poll};
        for (;;) {
            auto result = call_application(words);
            const bool is_migrating = result.is_error() && starts_with(result.text(), "TRYAGAIN");
            if (!is_migrating || clock::now() >= deadline) return result;
            std::this_thread::sleep_for(polling.next_pause(time_left_until(deadline)));
        }
    }

    basic::reply call_application(const hiredis::command& words) const try {
        return client_.run(words, routing_key_of(words));
    } catch (const error&) {
        throw;
    } catch (const std::exception& failure) {
        // Some clients throw the text of an error reply. Anything else is probably a broken connection.
        const std::string_view message = failure.what();
        const bool is_error_reply = starts_with(message, "ERR ") || code_of_first_word(message).has_value();
        if (is_error_reply) return hiredis::make_error_reply(message);
        throw error(errc::connection_lost, printable(message, 500), effect::in_doubt);
    } catch (...) {
        if (!std::current_exception()) throw;  // The thread is being canceled.
        throw error(errc::connection_lost, "the client threw an unknown exception", effect::in_doubt);
    }

    const basic::adapter client_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
