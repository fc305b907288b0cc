// Creates ACL users from the rules in the two acl.md guides, so that the tests verify what they recommend.
//
//     const acl_user user = documented_user(server, {"+select"});
#pragma once

#include "support/faults.hpp"

namespace tranca::testing {

/// Returns the rules of the page's ACL SETUSER line, followed by `additions`. Throws if an addition does not appear in
/// backticks between that line and the next heading.
[[nodiscard]] std::vector<std::string> documented_rules(const std::vector<std::string>& additions = {});

/// Returns the commands that the page's table lists for a primitive of the core, such as "+eval".
[[nodiscard]] std::vector<std::string> documented_commands(const std::string& primitive);

/// Creates a temporary ACL user that has exactly the documented_rules().
[[nodiscard]] inline acl_user documented_user(redis_server& server, const std::vector<std::string>& additions = {}) {
    return user_with(server, documented_rules(additions));
}

/// Creates the ACL user "app" with the password "password" and the documented_rules(). The user is never deleted.
inline void add_documented_user(redis_server& server, const std::vector<std::string>& additions) {
    command_args words{"ACL", "SETUSER", "app", "on", ">password"};
    for (const auto& rule : documented_rules(additions))
        words.push_back(rule);
    server.checked_command(words);
}

}  // namespace tranca::testing
