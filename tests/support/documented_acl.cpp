#include "support/documented_acl.hpp"

#include <fstream>
#include <iterator>
#include <sstream>
#include <stdexcept>

namespace tranca::testing {

std::vector<std::string> documented_commands_after(const std::string& start) {
    std::ifstream page{TRANCA_DOCS_DIRECTORY "/deployment.md"};
    std::string row;
    while (!row.starts_with(start))
        if (!std::getline(page, row))
            throw std::runtime_error{"docs/deployment.md has no line that starts with " + start};
    const auto begin = row.find("`+") + 1;
    std::istringstream words{row.substr(begin, row.rfind('`') - begin)};
    return {std::istream_iterator<std::string>{words}, {}};
}

std::vector<std::string> documented_commands(const std::string& primitive) {
    return documented_commands_after("| `" + primitive + '`');
}

}  // namespace tranca::testing
