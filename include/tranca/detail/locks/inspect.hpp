#pragma once

// inspect() and force_release() for primitives, which have the state of their client but not the client itself.

#include <tranca/detail/runtime/client_state.hpp>
#include <tranca/inspect.hpp>

namespace tranca::detail {

[[nodiscard]] lock_state read_state(const std::shared_ptr<client_state>& client, std::string_view key);
bool release_holder(const std::shared_ptr<client_state>& client, const lock_state& lock, const lock_holder& holder);

}  // namespace tranca::detail
