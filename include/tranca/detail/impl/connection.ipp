#pragma once

#include <tranca/connection.hpp>

#include <algorithm>
#include <utility>

#include <tranca/detail/protocol/command_arguments.hpp>
#include <tranca/detail/protocol/failed_command.hpp>
#include <tranca/detail/session/batching_pool.hpp>
#include <tranca/detail/session/cluster_session.hpp>
#include <tranca/detail/session/owned_pool.hpp>
#include <tranca/detail/session/sentinel_session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

namespace detail {

inline void require_stateless(const command_words& words) {
    require_name(words);
    if (!changes_state(words)) return;
    throw error(errc::invalid_argument,
                std::string{words.front()} +
                    " is not supported, because the next request may use another context; use transaction(), "
                    "connection_options, a context factory or a context of your own");
}

inline std::vector<command_words> stateless_words_of(const command_list& commands) {
    auto words = words_of(commands);
    for (const auto& each : words)
        require_stateless(each);
    return words;
}

/// Adds the names of the commands to the message of an error, but not their arguments, which may be secret. The names
/// go at the end, because applications match the start of the message against Redis error replies.
[[nodiscard]] inline error with_names_of(const std::vector<command_words>& commands, const error& cause) {
    std::string names;
    for (const auto& each : commands)
        names.append(names.empty() ? "" : ", ").append(each.front());
    const auto* const ending = cause.in_doubt() ? ", which may have taken effect)" : ")";
    return with_text(cause, without_values(cause, commands) + " (running " + printable(names) + ending);
}

/// Adds the remedy to the error of a blocking command that was sent and has timed out.
[[nodiscard]] inline error with_blocking_hint(const std::vector<command_words>& commands, const error& cause) {
    const bool is_unanswered = cause.reason() == errc::timeout && cause.in_doubt();
    if (!is_unanswered || std::none_of(commands.begin(), commands.end(), may_block)) return cause;
    return with_text(cause,
                     cause.text() + "; a command must block for less than command_timeout, or its result can be lost");
}

/// Like with_names_of(), but names only the command of a transaction that has failed.
[[nodiscard]] inline error with_name_of_failed(const std::vector<command_words>& commands,
                                               const failed_command& cause) {
    if (cause.index >= commands.size()) return with_names_of(commands, cause);  // EXEC has returned too many replies.
    const auto name = printable(commands[cause.index].front()) + " at index " + std::to_string(cause.index);
    const auto* const ending = cause.in_doubt() ? ", in a transaction that may have taken effect)" : ")";
    return with_text(cause, without_values(cause, commands) + " (running " + name + ending);
}

[[nodiscard]] inline std::shared_ptr<session> make_session(const connection_options& options) {
    if (!options.cluster.empty()) return std::make_shared<cluster_session>(options);
    if (!options.sentinels.empty()) return std::make_shared<sentinel_session>(options);
    if (options.unix_socket.empty()) return std::make_shared<batching_pool>(options);
    return std::make_shared<owned_pool>(options);
}

}  // namespace detail

TRANCA_INLINE connection::connection(const connection_options& options)
    : connection(adapter{detail::make_session(options)}) {}

TRANCA_INLINE connection::connection(context_factory factory, int max_connections)
    : connection(adapter{std::make_shared<detail::owned_pool>(std::move(factory), max_connections)}) {}

TRANCA_INLINE connection::connection(const adapter& client)
    : state_(std::make_shared<detail::connection_state>(client.session_)) {}

TRANCA_INLINE void connection::connect() const { detail::hiredis::check_pong(pipeline({{"PING"}}).front()); }

TRANCA_INLINE reply connection::command(const arguments& name_and_arguments) const {
    const auto words = detail::words_of(name_and_arguments);
    detail::require_stateless(words);
    const bool is_script = detail::runs_a_script(words.front());
    const auto kind = is_script ? detail::operation::application_script : detail::operation::application_command;
    try {
        return run(kind, [&] { return state_->redis->application_command(words); });
    } catch (const error& failure) {
        throw detail::with_names_of({words}, detail::with_blocking_hint({words}, failure));
    }
}

TRANCA_INLINE reply connection::transaction(const command_list& commands) const {
    const auto words = detail::stateless_words_of(commands);
    try {
        return run(detail::operation::application_command, [&] { return state_->redis->transaction(words); });
    } catch (const detail::failed_command& failure) {
        throw detail::with_name_of_failed(words, failure);
    } catch (const error& failure) {
        throw detail::with_names_of(words, failure);
    }
}

TRANCA_INLINE std::vector<reply> connection::pipeline(const command_list& commands) const {
    const auto words = detail::stateless_words_of(commands);
    try {
        return run(detail::operation::application_command, [&] { return state_->redis->pipeline(words); });
    } catch (const error& failure) {
        throw detail::with_names_of(words, detail::with_blocking_hint(words, failure));
    }
}

}  // namespace TRANCA_ABI
}  // namespace tranca
