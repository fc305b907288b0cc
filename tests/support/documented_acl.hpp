// documented_acl: an ACL user with the ACL rules that docs/reference.md gives.
//
//     const acl_user user = documented_user(server, {"+@transaction"});
#pragma once

#include "support/faults.hpp"

namespace tranca::testing {

/// The rules of that page's ACL SETUSER line, and `additions`. Throws for an addition that the page does not list.
[[nodiscard]] std::vector<std::string> documented_rules(const std::vector<std::string>& additions = {});

/// An ACL user with these rules and no others.
[[nodiscard]] inline acl_user documented_user(redis_server& server, const std::vector<std::string>& additions = {}) {
    return user_with(server, documented_rules(additions));
}

/// Adds such an ACL user as "app" with the password "password", until the server ends.
inline void add_documented_user(redis_server& server, const std::vector<std::string>& additions) {
    command_text words{"ACL", "SETUSER", "app", "on", ">password"};
    std::ranges::copy(documented_rules(additions), std::back_inserter(words));
    server.must(words);
}

}  // namespace tranca::testing
