// If the main thread ends first, the C library calls exit() on the last spare thread, which must not join itself.
#include <pthread.h>

#include <tranca/detail/renewal/standby_threads.hpp>

int main() {
    static tranca::detail::standby_threads threads;
    const auto due = tranca::clock::now() + std::chrono::hours{1};
    threads.call_off(threads.reserve(due, {}, [] {}));
    ::pthread_exit(nullptr);
}
