#pragma once

#include <tranca/arguments.hpp>

#include <tranca/detail/util/real_numbers.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE detail::argument::argument(const char* text) {
    if (text == nullptr) throw error(errc::invalid_argument, "an argument of a command is a null pointer");
    assign(text);
}

TRANCA_INLINE std::string detail::argument::text_of(float number) { return format_real(number); }
TRANCA_INLINE std::string detail::argument::text_of(double number) { return format_real(number); }
TRANCA_INLINE std::string detail::argument::text_of(long double number) { return format_real(number); }

TRANCA_INLINE arguments::arguments(std::initializer_list<detail::argument> words) : vector(words) {}

TRANCA_INLINE command_list::command_list(std::initializer_list<arguments> commands) : vector(commands) {}

}  // namespace TRANCA_ABI
}  // namespace tranca
