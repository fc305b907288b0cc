#pragma once

/// @file
/// The type that connects the headers in `tranca/adapters` to a connection.

#include <memory>
#include <utility>

#include <tranca/detail/session/session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// Lets a connection use the application's own context, pool or client. To create one, include the header of
/// context_adapter, pool_adapter(), function_adapter() or redis_plus_plus_adapter() from `tranca/adapters`.
///
/// An adapter is a handle, so its copies refer to the same state, which a connection keeps alive.
class adapter {
public:
    /// @cond INTERNAL
    explicit adapter(std::shared_ptr<detail::session> session) noexcept : session_(std::move(session)) {}

    // Without move operations, an adapter is never empty.
    adapter(const adapter&) = default;
    adapter& operator=(const adapter&) = default;
    /// @endcond

private:
    friend class connection;

    std::shared_ptr<detail::session> session_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
