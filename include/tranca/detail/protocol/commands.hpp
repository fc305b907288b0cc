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

/// Returns the commands that take back a request, for a server that may still run it after its timeout. May be empty.
using undo_command = std::function<command_list()>;

/// Returns views of a command, which has to outlive them.
[[nodiscard]] command_words words_of(const arguments& command);

[[nodiscard]] std::vector<command_words> words_of(const command_list& commands);

/// Throws errc::invalid_argument if the command is empty, or is written as one string in the style of redisCommand().
void require_name(const command_words& command);

/// Returns the text of an error up to where Redis repeats an argument of `commands` that may be a password or a value.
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
