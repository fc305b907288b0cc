// Graceful shutdown on SIGTERM: pending acquires are canceled, work in progress finishes, and every lock is released.
//
//     end_on_sigterm [URL]        The default is $REDIS_URL, or else redis://localhost:6379.

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <stop_token>
#include <thread>
#include <vector>

#include <unistd.h>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

std::atomic<int> started{0};
std::atomic<int> finished{0};

// Repeatedly acquires the lock and does one unit of work, until a stop is requested.
void run_worker(const tranca::managed::mutex& lock, const std::stop_token& stop) {
    tranca::managed::guard held;
    for (;;) {
        held.release();                         // Otherwise the next line would wait for this thread's own lock.
        held = lock.try_acquire_for(1h, stop);  // Returns an empty guard after a stop request.
        if (!held) return;
        ++started;
        std::this_thread::sleep_for(20ms);
        ++finished;
    }
}

}  // namespace

int main(int argc, char** argv) try {
    // Block SIGTERM before any thread starts. Threads inherit the signal mask, so only sigwait() will receive it.
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);

    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379"};
    const tranca::managed::mutex lock{redis, "example:press"};

    redis.command("PING");  // Fails early if Redis is unreachable.

    std::vector<std::jthread> workers;
    for (int i = 0; i < 3; ++i)
        workers.emplace_back([&](const std::stop_token& stop) {
            try {
                run_worker(lock, stop);
            } catch (const std::exception& failure) {
                std::cerr << failure.what() << '\n';
            }
        });

    // Simulate a shutdown request from systemd, Kubernetes or an operator.
    const std::jthread sender{[] {
        std::this_thread::sleep_for(200ms);
        kill(getpid(), SIGTERM);
    }};

    int received = 0;
    sigwait(&signals, &received);
    for (auto& worker : workers)
        worker.request_stop();
    workers.clear();  // Joins the threads.

    std::cout << "unfinished: " << started - finished << '\n';
    std::cout << "still held: " << (lock.inspect().held() ? "yes" : "no") << '\n';
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
