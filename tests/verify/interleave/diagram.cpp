#include "verify/interleave/diagram.hpp"

#include "support/resp.hpp"

namespace tranca::interleave {

namespace {

// Also matches an owner token that is followed by a host.
bool begins_with_token(std::string_view word) {
    return word.size() >= token_size && word.find_first_not_of("0123456789abcdef") >= token_size &&
           (word.size() == token_size || word[token_size] == '@');
}

}  // namespace

std::vector<std::string> tokens_in(std::string_view bytes) {
    std::vector<std::string> tokens;
    for (auto end = bytes.find("\r\n"); end != std::string_view::npos; end = bytes.find("\r\n")) {
        const auto word = bytes.substr(0, end);
        if (begins_with_token(word)) tokens.emplace_back(word.substr(0, token_size));
        bytes.remove_prefix(end + 2);
    }
    return tokens;
}

std::string diagram::describe(const std::vector<std::string>& command) const {
    if (command.size() > 3 && command[0] == "EVAL") return "EVAL ... " + command[3];
    std::string result;
    for (const auto& word : command) {
        const auto owner = begins_with_token(word) ? owners_.find(word.substr(0, token_size)) : owners_.end();
        result += result.empty() ? "" : " ";
        result += owner != owners_.end() ? std::string{'<', owner->second, '>'} : word.substr(0, 24);
    }
    return result;
}

void diagram::add_request(std::size_t client, std::string_view bytes, std::string_view remark) {
    for (const auto& token : tokens_in(bytes))
        owners_.emplace(token, static_cast<char>('A' + client));
    for (std::size_t size = 0; !bytes.empty(); bytes.remove_prefix(size)) {
        size = testing::frame_length(bytes);
        const bool is_last = size == bytes.size();
        add(client, describe(testing::command_words(bytes.substr(0, size))) + (is_last ? std::string{remark} : ";"));
    }
}

std::string diagram::text() const {
    std::vector<std::size_t> starts(clients_ + 1, 2);
    for (std::size_t column = 0; column < clients_; ++column) {
        std::size_t width = 1;
        for (const auto& entry : lines_)
            if (entry.column == column) width = std::max(width, entry.text.size());
        starts[column + 1] = starts[column] + width + 2;
    }
    std::string result;
    for (std::size_t column = 0; column < clients_; ++column) {
        result.resize(starts[column], ' ');
        result += static_cast<char>('A' + column);
    }
    for (const auto& entry : lines_)
        result += "\n" + std::string(starts[entry.column], ' ') + entry.text;
    return result + "\n";
}

}  // namespace tranca::interleave
