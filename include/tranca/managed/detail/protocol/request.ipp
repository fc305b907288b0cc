#include <tranca/managed/detail/protocol/script.hpp>

#include <cassert>
#include <charconv>
#include <vector>

#include <fmt/format.h>

#include <tranca/detail/protocol/command_arguments.hpp>
#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/token.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

constexpr std::size_t typical_request_size = 512;
constexpr std::size_t line_end_size = 2;

std::size_t digits_of(std::size_t count) noexcept { return count < 10 ? 1 : 1 + digits_of(count / 10); }
std::size_t header_size(std::size_t count) noexcept { return 1 + digits_of(count) + line_end_size; }

char* write_line_end(char* out) noexcept {
    *out++ = '\r';
    *out++ = '\n';
    return out;
}

// Writes a RESP header, in which '*' announces a command and '$' an argument.
char* write_header(char* out, char type, std::size_t count) noexcept {
    *out++ = type;
    return write_line_end(std::to_chars(out, out + digits_of(count), count).ptr);
}

std::size_t take_number(std::string_view& bytes) {
    std::size_t number = 0;
    std::from_chars(bytes.data() + 1, bytes.data() + bytes.size(), number);
    bytes.remove_prefix(bytes.find('\n') + 1);
    return number;
}

// Removes the first command from `bytes` and returns its name and arguments.
std::vector<std::string_view> take_command(std::string_view& bytes) {
    std::vector<std::string_view> arguments(take_number(bytes));
    for (auto& argument : arguments) {
        const auto size = take_number(bytes);
        argument = bytes.substr(0, size);
        bytes.remove_prefix(size + 2);
    }
    return arguments;
}

}  // namespace

std::string_view request::text_of(const token& owner) noexcept { return owner.text(); }

// The buffer is resized once, because appending piece by piece took a fifth of the instructions of a lock cycle.
request& request::add_all(std::span<const std::string_view> arguments) {
    if (arguments.empty()) throw error(errc::invalid_argument, "a command needs at least its name");
    const auto old_size = buffer_.size();
    auto new_size = old_size + header_size(arguments.size());
    for (const auto argument : arguments)
        new_size += header_size(argument.size()) + argument.size() + line_end_size;
    if (buffer_.empty()) buffer_.reserve(typical_request_size);
    buffer_.resize(new_size);
    auto* end = write_header(&buffer_[old_size], '*', arguments.size());
    for (const auto argument : arguments) {
        end = write_header(end, '$', argument.size());
        end = write_line_end(std::copy(argument.begin(), argument.end(), end));
    }
    assert(end == buffer_.data() + new_size);
    ++size_;
    return *this;
}

request& request::add_request(const request& other) {
    buffer_ += other.buffer_;
    size_ += other.size_;
    return *this;
}

std::string request::describe(std::size_t index) const {
    auto rest = bytes();
    if (index >= size_) return "nothing";
    auto arguments = take_command(rest);
    for (; index > 0; --index)
        arguments = take_command(rest);
    if (is_one_of(arguments.front(), {"MULTI"}) && !rest.empty()) arguments = take_command(rest);
    const auto name = printable(arguments.front(), 30);
    const auto key = routing_key_of(arguments);
    return key.empty() ? name : fmt::format("{} \"{}\"", name, printable(key));
}

request script::with_text(const request& commands) {
    if (!starts_with_evalsha(commands)) return commands;
    auto rest = commands.bytes();
    auto arguments = take_command(rest);
    arguments[0] = "EVAL";
    arguments[1] = commands.script_->text;
    request result;
    result.add_all(arguments);
    while (!rest.empty())
        result.add_all(take_command(rest));
    return result;
}

bool is_transaction(const request& commands) { return commands.bytes().starts_with("*1\r\n$5\r\nMULTI\r\n"); }

request with_asking(const request& commands) {
    request result;
    if (is_transaction(commands)) return std::move(result.add("ASKING").add_request(commands));
    for (auto rest = commands.bytes(); !rest.empty();)
        result.add("ASKING").add_all(take_command(rest));
    return result;
}

std::string_view first_key(const request& commands) {
    auto rest = commands.bytes();
    if (is_transaction(commands)) take_command(rest);
    return rest.empty() ? std::string_view{} : routing_key_of(take_command(rest));
}

std::vector<std::vector<std::string_view>> split_commands(const request& commands) {
    std::vector<command_words> result;
    for (auto rest = commands.bytes(); !rest.empty();)
        result.push_back(take_command(rest));
    return result;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
