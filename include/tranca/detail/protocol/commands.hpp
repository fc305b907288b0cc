#pragma once

// What tranca needs to know about the application's Redis commands. A command must have at least its name.

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/arguments.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The name of a command, followed by its arguments.
using command_words = std::vector<std::string_view>;

/// A function that returns the *undo* of a request: the commands that reverse it, such as the release of the lock that
/// it takes. A stalled server may still run a request that has timed out, so the undo is then sent behind the request
/// on the same socket. The function is empty if the request needs no undo.
using undo_command = std::function<command_list()>;

/// Returns views of a command, which has to outlive them.
[[nodiscard]] command_words words_of(const arguments& command);

[[nodiscard]] std::vector<command_words> words_of(const command_list& commands);

/// Throws errc::invalid_argument if the command is empty, or is written as one string in the style of redisCommand().
void require_name(const command_words& command);

/// Returns the text of an error, cut off where Redis starts to quote an argument of `commands` that may be a password
/// or a stored value.
[[nodiscard]] std::string without_values(const error& failure, const std::vector<command_words>& commands);

/// Returns whether the command affects later commands on the same connection.
[[nodiscard]] bool changes_state(const command_words& command);

[[nodiscard]] bool runs_a_script(std::string_view name) noexcept;

[[nodiscard]] bool has_script(const std::vector<command_words>& commands) noexcept;

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/protocol/commands.ipp>
#endif
