// Common mistakes with the managed locks that must not compile. check_mistakes verifies the expected messages.
#include <mutex>

#include <tranca/managed.hpp>

void work(const tranca::managed::client& redis, const tranca::managed::mutex& lock) {
    // Diagnostic: give the guard a name
    if (lock.try_acquire()) return;
    // Diagnostic: Wrap the lock in a lockable
    const std::lock_guard held{lock};
    // Diagnostic: error: .*write .ttl = 10s
    const tranca::managed::mutex other{redis, "other", {.ttl = 10}};
    // Diagnostic: give the client a name
    const tranca::managed::mutex orphan{tranca::managed::client{"redis://localhost"}, "orphan"};
}

#if __has_include(<asio.hpp>)
#include <tranca/managed/asio.hpp>

void wait(const tranca::managed::mutex& lock) {
    // Diagnostic: error: .*write asio::bind_executor
    tranca::managed::async_acquire(lock, std::chrono::seconds{5},
                                   [](std::exception_ptr, tranca::managed::async::guard) {});
}
#endif
