// Common mistakes that must not compile, or at least get a warning. check_mistakes verifies the error messages.
#include <mutex>

#include <tranca/managed.hpp>
#include <tranca/tranca.hpp>

void work(const tranca::managed::client& redis, const tranca::managed::mutex& lock) {
    if (lock.try_acquire()) return;
    const std::lock_guard held{lock};
    const tranca::managed::mutex other{redis, "other", {.ttl = 10}};
    const tranca::managed::mutex orphan{tranca::managed::client{"redis://localhost"}, "orphan"};
}

std::string take(const tranca::px_lock& lock) { return lock.acquire().owner_token(); }

void adapt(const tranca::atomic_semaphore& permits) { const tranca::lockable adapter{permits}; }

#if __has_include(<asio.hpp>)
#include <tranca/managed/asio.hpp>

void wait(const tranca::managed::mutex& lock) {
    tranca::managed::async_acquire(lock, std::chrono::seconds{5},
                                   [](std::exception_ptr, tranca::managed::async::guard) {});
}
#endif
