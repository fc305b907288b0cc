#pragma once

#include <tranca/detail/session/session.hpp>

#include <tranca/detail/protocol/array_limits.hpp>
#include <tranca/detail/protocol/failed_command.hpp>
#include <tranca/detail/session/round_trip.hpp>
#include <tranca/detail/system/host.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE void reject_integer_in_string(const reply& result) {
    const auto& received = result.native_handle();
    if (received.str == nullptr || !parse_integer<std::int64_t>({received.str, received.len})) return;
    throw error(errc::protocol, "expected an integer, but got a string");
}

TRANCA_INLINE session::session(int hiredis_version) {
    require_matching_hiredis(hiredis_version);
    // Initialize the static variables of these functions now. A child process would hang on such a variable if it were
    // forked while another thread was initializing the variable.
    static_cast<void>(os::process_label());
    static_cast<void>(error_category());
    static_cast<void>(limited_reply_functions());
}

/// Returns whether any command of a failed transaction has run, given the replies from MULTI to EXEC.
[[nodiscard]] inline bool has_partly_run(const std::vector<reply>& replies) {
    if (!replies.front().is_error()) return !replies.back().is_error();  // Redis does not roll back.
    for (const auto& each : replies)  // MULTI has failed, so the commands have run individually.
        if (!each.is_error()) return true;
    return false;
}

TRANCA_INLINE reply session::transaction(std::vector<command_words> commands, const send_options& options) {
    commands.insert(commands.begin(), command_words{"MULTI"});
    commands.push_back(command_words{"EXEC"});
    const auto replies = pipeline(commands, options);
    for (std::size_t i = 0; i < replies.size(); ++i) {
        if (!replies[i].is_error()) continue;
        const bool is_multi_or_exec = i == 0 || i + 1 == replies.size();
        const auto failure = application_error(replies[i].text(), has_partly_run(replies));
        if (is_multi_or_exec) throw error(failure);
        throw failed_command(failure, i - 1);
    }

    const auto& results = replies.back();
    if (results.is_nil()) throw error(errc::try_again, "a key that this context was watching has changed");
    for (std::size_t i = 0; i < results.size(); ++i) {
        if (!results[i].is_error()) continue;
        const auto cause = error_from_reply(results[i].text(), has_script(commands));
        // An error inside the reply to EXEC comes from Redis, so no text is passed to be tested for a proxy's wording.
        const auto failure = for_application(cause, {});
        throw failed_command(with_effect(failure, effect::in_doubt), i);
    }
    return results;
}

TRANCA_INLINE reply session::command(const command_words& words, const send_options& options) {
    auto result = pipeline({words}, options).front();
    if (result.is_error()) throw hiredis::to_error(result.text(), may_resend() ? effect::in_doubt : effect::none);
    reject_integer_in_string(result);
    return result;
}

TRANCA_INLINE reply session::application_command(const command_words& words) {
    auto result = pipeline({words}).front();
    if (!result.is_error()) return result;
    if (runs_a_script(words.front()) && imitates_server_error(result.text())) throw script_error(result.text());
    const bool may_have_run = may_resend() || has_script_started(words.front(), result.text());
    throw application_error(result.text(), may_have_run);
}

TRANCA_INLINE error session::application_error(const std::string& error_reply, bool may_have_run) {
    const auto failure = for_application(hiredis::to_error(error_reply), error_reply);
    return may_have_run ? with_effect(failure, effect::in_doubt) : failure;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
