// The mistakes with examples/gateway/locking_loop.hpp that must not compile, for check_mistakes.
#include "locking_loop.hpp"

// Diagnostic: give the handle a name
asio::awaitable<bool> work_without_the_lock(locking_loop& loop, tranca::px_lock lock) {
    if (co_await loop.try_acquire_for(lock, std::chrono::seconds{1})) co_return true;
    co_return false;
}

// Diagnostic: releases its lock at once
asio::awaitable<std::string> take(locking_loop& loop, tranca::px_lock lock) {
    co_return (co_await loop.try_acquire_for(lock, std::chrono::seconds{1}))->owner_token();
}
