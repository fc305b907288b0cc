#pragma once

// Runs a command on a context from the application's pool.

#include <exception>
#include <string>
#include <thread>

#include <tranca/detail/basic/backoff.hpp>
#include <tranca/detail/basic/context.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::hiredis {

template <class Borrow>
[[nodiscard]] auto borrow_or_throw(const Borrow& borrow) try {
    return borrow();
} catch (const std::exception& failure) {
    throw error(errc::connect_failed, "the connection pool: " + printable(failure.what(), 500));
}

[[nodiscard]] inline basic::reply run_on_context(redisContext* context, const command& words) {
    require_usable(context, "the connection pool");
    const scoped_timeout timeout{*context};
    auto result = verified_round_trip(*context, {words}, timeout.value()).front();
    if (calls_for_reconnect(result)) invalidate(*context);
    return result;
}

/// Spends up to a second on finding a working context, because a release that is not sent leaves its lock behind. The
/// pool may be exhausted, or the server may have closed all its contexts after a restart or an idle timeout.
template <class Borrow>
[[nodiscard]] basic::reply run_on_pool(const Borrow& borrow, const command& words) {
    const auto deadline = deadline_after(milliseconds{1'000});
    backoff polling{milliseconds{1}, milliseconds{20}};
    for (milliseconds pause{0};; std::this_thread::sleep_for(pause)) {  // The handle is returned before the pause.
        auto handle = borrow_or_throw(borrow);
        redisContext* const context = handle.get();
        const bool looks_usable = context != nullptr && context->err == 0;
        const bool is_closed = looks_usable && os::is_closed_by_peer(context->fd);
        if (is_closed) invalidate(*context);
        if ((looks_usable && !is_closed) || clock::now() >= deadline) return run_on_context(context, words);
        pause = is_closed ? milliseconds::zero() : polling.next_pause(time_left_until(deadline));
    }
}

}  // namespace detail::hiredis
}  // namespace TRANCA_ABI
}  // namespace tranca
