#include "support/redis_value.hpp"

#include <sstream>

namespace tranca::testing {

std::ostream& operator<<(std::ostream& out, const redis_value& value) {
    switch (value.kind) {
    case redis_value::type::nil: return out << "nil";
    case redis_value::type::integer: return out << value.integer;
    case redis_value::type::string: return out << '"' << value.text << '"';
    case redis_value::type::status: return out << '+' << value.text;
    case redis_value::type::error: return out << '-' << value.text;
    case redis_value::type::array: break;
    }
    out << '[';
    for (std::size_t i = 0; i < value.items.size(); ++i)
        out << (i == 0 ? "" : ", ") << value.items[i];
    return out << ']';
}

std::vector<std::string> redis_value::lines() const {
    std::vector<std::string> result;
    std::istringstream stream{text};
    for (std::string line; std::getline(stream, line);)
        result.push_back(line.substr(0, line.find('\r')));
    return result;
}

std::string redis_value::field(std::string_view name) const {
    const auto label = ("\n" + text).find("\n" + std::string{name} + ":");
    if (label == std::string::npos) return {};
    const auto start = label + name.size() + 1;
    return text.substr(start, text.find_first_of("\r\n", start) - start);
}

}  // namespace tranca::testing
