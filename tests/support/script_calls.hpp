// script_calls: recognizes the library's scripts among the commands that a proxy sees.
//
//     proxy.hold(calling(scripts::acquire_mutex()));
#pragma once

#include <tranca/detail/protocol/mutex_protocol.hpp>

namespace tranca::testing {

[[nodiscard]] inline command_match calling(const detail::script& which) {
    return text_like("^EVALSHA " + std::string{which.sha1()} + " ");
}

}  // namespace tranca::testing
