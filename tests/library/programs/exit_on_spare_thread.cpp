// If the main thread ends first, the C library calls exit() on the last spare thread, which must not join itself.
#include <pthread.h>

#include <tranca/detail/renewal/standby_threads.hpp>

// pthread_exit() unwinds with libgcc, which crashes in a frame whose cleanups use the unwinder of libc++. This function
// keeps those cleanups out of main().
[[gnu::noinline]] static void leave_a_spare_thread() {
    static tranca::detail::standby_threads threads;
    const auto due = tranca::clock::now() + std::chrono::hours{1};
    threads.call_off(threads.reserve(due, {}, [] {}));
}

int main() {
    leave_a_spare_thread();
    ::pthread_exit(nullptr);
}
