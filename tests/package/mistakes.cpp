// Common mistakes that must not compile, or at least get a warning. check_mistakes verifies the error messages.
#include <mutex>

#include <tranca/managed.hpp>
#include <tranca/tranca.hpp>

void work(const tranca::client& redis, const tranca::mutex& lock) {
    if (lock.try_acquire()) return;
    const std::lock_guard held{lock};
    const tranca::mutex other{redis, "other", {.lease = {.ttl = 10}}};
    const tranca::mutex orphan{tranca::client{"redis://localhost"}, "orphan"};
}

std::string take(const tranca::basic::px_lock& lock) { return lock.acquire().owner_token(); }

#if __has_include(<asio.hpp>)
#include <tranca/managed/asio.hpp>

void wait(const tranca::mutex& lock) {
    tranca::async_acquire(lock, std::chrono::seconds{5}, [](std::exception_ptr, tranca::async::guard) {});
}
#endif
