#include "support/documented_acl.hpp"

#include <fstream>
#include <iterator>
#include <sstream>
#include <stdexcept>

namespace tranca::testing {

std::vector<std::string> documented_rules(const std::vector<std::string>& additions) {
    std::ifstream page{TRANCA_DOCS_DIRECTORY "/managed/acl.md"};
    const std::string start = "ACL SETUSER app on >password ";
    std::string line;
    while (!line.starts_with(start))
        if (!std::getline(page, line)) throw std::runtime_error{"docs/managed/acl.md has no line " + start};
    std::istringstream words{line.substr(start.size())};
    std::vector<std::string> rules{std::istream_iterator<std::string>{words}, {}};

    std::string rest_of_section;
    while (std::getline(page, line) && !line.starts_with('#'))
        rest_of_section += line + '\n';
    for (const auto& addition : additions) {
        if (rest_of_section.find('`' + addition + '`') == std::string::npos)
            throw std::runtime_error{"docs/managed/acl.md does not list " + addition};
        rules.push_back(addition);
    }
    return rules;
}

std::vector<std::string> documented_commands(const std::string& primitive) {
    std::ifstream page{TRANCA_DOCS_DIRECTORY "/acl.md"};
    std::string row;
    while (!row.starts_with("| `" + primitive + '`'))
        if (!std::getline(page, row)) throw std::runtime_error{"docs/acl.md has no row for " + primitive};
    const auto begin = row.find("`+") + 1;
    std::istringstream words{row.substr(begin, row.rfind('`') - begin)};
    return {std::istream_iterator<std::string>{words}, {}};
}

}  // namespace tranca::testing
