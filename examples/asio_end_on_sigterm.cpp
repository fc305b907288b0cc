// An Asio program that ends well on SIGTERM: waits end at once, work that has begun is finished, every lock is
// released.
//
//     asio_end_on_sigterm [URL]        or REDIS_URL; redis://localhost:6379 if neither is given

#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <string>

#include <asio.hpp>

#include <tranca/asio.hpp>
#include <tranca/tranca.hpp>

using namespace std::chrono_literals;
using asio::awaitable;
using asio::use_awaitable;

namespace {

int begun = 0;
int finished = 0;

bool is_stopping = false;

// Works in turns with everybody else who wants the lock, until the program stops. Only the wait has the slot: work goes
// on. A cancelled wait throws operation_aborted, which ends the coroutine.
awaitable<void> work_in_turns(tranca::mutex lock, asio::cancellation_slot stop) {
    while (!is_stopping) {
        const tranca::async::guard held =
            co_await tranca::async_acquire(lock, 1h, asio::bind_cancellation_slot(stop, use_awaitable));
        if (!held) co_return;
        ++begun;
        asio::steady_timer work{co_await asio::this_coro::executor, 20ms};
        co_await work.async_wait(use_awaitable);
        ++finished;
    }
}

void work_until_sigterm(tranca::client redis) {
    redis.command("PING");  // without a server the program ends here
    const tranca::mutex lock{redis, "example:press"};

    asio::io_context loop{1};
    std::array<asio::cancellation_signal, 3> stop;
    for (auto& each : stop)
        asio::co_spawn(loop, work_in_turns(lock, each.slot()), asio::detached);

    asio::signal_set signals{loop, SIGTERM};
    signals.async_wait([&](std::error_code, int) {
        is_stopping = true;
        for (auto& each : stop)
            each.emit(asio::cancellation_type::total);
    });

    // Here the program sends it to itself; usually systemd, Kubernetes or an operator does.
    asio::steady_timer sender{loop, 200ms};
    sender.async_wait([](std::error_code) { std::raise(SIGTERM); });

    loop.run();  // until nobody waits or works
}  // the client waits until the last release was sent

}  // namespace

int main(int argc, char** argv) try {
    const char* const given = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const std::string url{given != nullptr ? given : "redis://localhost:6379"};
    work_until_sigterm(tranca::client{url});

    std::cout << "unfinished: " << begun - finished << '\n';
    const tranca::client redis{url};
    std::cout << "still held: " << (tranca::inspect(redis, "lock:example:press").held() ? "yes" : "no") << '\n';
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
