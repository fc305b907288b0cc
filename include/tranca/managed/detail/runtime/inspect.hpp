#pragma once

// inspect() and force_release() for primitives, which have the state of their client but not the client itself.

#include <tranca/managed/detail/runtime/lock_context.hpp>
#include <tranca/managed/inspect.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

[[nodiscard]] lock_state read_state(const lock_context& lock);
bool release_holder(const std::shared_ptr<client_state>& client, const lock_state& lock, const lock_holder& holder);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
