// Recognizes the library's scripts among the commands that a proxy sees.
//
//     proxy.hold(script_call(scripts::mutex_acquire));
#pragma once

#include <tranca/managed/detail/protocol/mutex_protocol.hpp>

namespace tranca::testing {

[[nodiscard]] inline command_match script_call(const detail::script& which) {
    return matching_regex("^EVALSHA " + std::string{which.sha1()} + " ");
}

[[nodiscard]] inline bool is_release_script(std::string_view sha1) {
    using namespace detail::scripts;
    return sha1 == mutex_release.sha1() || sha1 == semaphore_release.sha1() || sha1 == shared_release.sha1();
}

}  // namespace tranca::testing
