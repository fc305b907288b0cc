#pragma once

/// @file
/// Runs tranca on the application's own hiredis context. This header is optional, and includes tranca.hpp.

#include <memory>

#include <tranca/adapters/detail/borrowed_context.hpp>
#include <tranca/tranca.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// Lends the application's blocking context to a connection, and does not free it.
///
/// @code
/// #include <tranca/adapters/context.hpp>
///
/// const std::unique_ptr<redisContext, decltype(&redisFree)> context{redisConnect(host.c_str(), port), redisFree};
/// tranca::connection borrowed{tranca::context_adapter{context.get()}};
/// const auto held = tranca::px_lock{borrowed, "invoices"}.acquire();
/// @endcode
///
/// Requests use the context's timeout, or wait up to 30 seconds for a reply if it has none. Read the replies to your
/// own commands before using a lock, which each request verifies with a pipelined ECHO. If that check or the connection
/// fails, or a request times out, the context's `err` is set. It is never reconnected, because redisReconnect() would
/// forget AUTH and SELECT, so repair it yourself, or keep a copy of the adapter and call reset().
///
/// Threads take turns on the context, but the application's own hiredis calls must not overlap with a request.
class context_adapter : public adapter {
public:
    /// Borrows `context`, which must stay alive until its last request has finished or it is replaced.
    explicit context_adapter(redisContext& context)
        : context_adapter(std::make_shared<detail::borrowed_context>(context)) {}

    /// Borrows a context as the overload for a reference does.
    /// @throws error with errc::invalid_argument if `context` is null.
    explicit context_adapter(redisContext* context) : context_adapter(dereference(context)) {}

    /// @cond INTERNAL
    context_adapter(const context_adapter&) = default;
    context_adapter& operator=(const context_adapter&) = default;
    /// @endcond

    /// Replaces the context, for example a broken one, for all copies of this adapter and their locks and guards. Any
    /// thread may call this, and waits for a request in progress.
    ///
    /// @throws error with errc::timeout if the context does not become free within 30 seconds, or with
    ///     errc::invalid_argument if this thread is itself in a request.
    void reset(redisContext& context) const { borrowed_->reset(context); }

    /// Replaces the context as the overload for a reference does.
    /// @throws error with errc::invalid_argument if `context` is null.
    void reset(redisContext* context) const { reset(dereference(context)); }

private:
    explicit context_adapter(const std::shared_ptr<detail::borrowed_context>& borrowed)
        : adapter(borrowed), borrowed_(borrowed) {}

    static redisContext& dereference(redisContext* context) {
        if (context == nullptr) throw error(errc::invalid_argument, "the redisContext must not be null");
        return *context;
    }

    std::shared_ptr<detail::borrowed_context> borrowed_;  // Never null, because a move copies it.
};

}  // namespace TRANCA_ABI
}  // namespace tranca
