#pragma once

#include <memory>
#include <utility>
#include <vector>

#include <tranca/detail/basic/fifo_condition.hpp>
#include <tranca/detail/basic/session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A session that takes a context, makes one round trip through hiredis, and gives it back.
class context_session final : public session {
public:
    explicit context_session(std::shared_ptr<context_source> source) : source_(std::move(source)) {}

    std::vector<basic::reply> pipeline(const std::vector<command_words>& commands,
                                       const hiredis::undo_command& undo) override {
        const auto loan = source_->take();
        auto& context = *loan.context;
        auto replies = source_->is_lent() ? hiredis::verified_round_trip(context, commands, loan.timeout, undo)
                                          : hiredis::round_trip(context, commands, loan.timeout, undo);
        for (std::size_t i = 0; i < replies.size(); ++i)
            if (can_reconnect() && calls_for_reconnect(commands[i], replies[i])) hiredis::invalidate(context);
        return replies;
    }

    basic::reply transaction(std::vector<command_words> commands, const hiredis::undo_command& undo) override {
        commands.insert(commands.begin(), command_words{"MULTI"});
        commands.push_back(command_words{"EXEC"});
        const auto replies = pipeline(commands, undo);
        for (const auto& each : replies)
            if (each.is_error()) throw application_error(each.text(), has_partly_run(replies));

        const auto& results = replies.back();
        if (results.is_nil()) throw error(errc::try_again, "a key that this context was watching has changed");
        for (std::size_t i = 0; i < results.size(); ++i) {
            if (!results[i].is_error()) continue;
            const auto cause = error_from_reply(results[i].text(), has_script(commands));
            const auto failure = for_application(cause, {});  // No proxy has caused it.
            throw with_effect(failure, effect::in_doubt);
        }
        return results;
    }

    void discard_stale_connections() override { source_->discard_all(); }
    bool can_reconnect() const noexcept override { return source_->can_reconnect(); }
    bool is_thread_safe() const noexcept override { return source_->is_thread_safe(); }
    bool may_resend() const noexcept override { return false; }

private:
    // After an error such as READONLY, the same host name may lead to a new master.
    static bool calls_for_reconnect(const command_words& command, const basic::reply& result) {
        if (!result.is_error()) return false;
        return remedy_for(error_from_reply(result.text(), runs_a_script(command.front())).reason()) ==
               remedy::reconnect;
    }

    const std::shared_ptr<context_source> source_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
