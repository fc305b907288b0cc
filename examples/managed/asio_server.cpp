// A single-threaded Asio server whose coroutines wait for locks without blocking the event loop. Twenty customers buy
// the same item concurrently, and a mutex serializes the sales. SIGTERM stops the event loop.
//
//     asio_server [URL]        The default is $REDIS_URL, or else redis://localhost:6379.

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <stdexcept>
#include <string>

#include <asio.hpp>

#include <tranca/managed.hpp>
#include <tranca/managed/asio.hpp>

using namespace std::chrono_literals;
using asio::awaitable;
using asio::use_awaitable;
using asio::ip::tcp;

namespace {

int sold = 0;
int concurrent = 0;
int max_concurrent = 0;

awaitable<void> pause(std::chrono::microseconds time) {
    asio::steady_timer timer{co_await asio::this_coro::executor, time};
    co_await timer.async_wait(use_awaitable);
}

// Reads one item name per line, and replies "sold" or "busy".
awaitable<void> serve(tcp::socket socket, const tranca::managed::client& redis) {
    std::string input;
    for (;;) {
        const auto size = co_await asio::async_read_until(socket, asio::dynamic_buffer(input), '\n', use_awaitable);
        const tranca::managed::mutex item{redis, "example:item:" + input.substr(0, size - 1)};
        input.erase(0, size);
        const bool done =
            co_await tranca::managed::async_with(item, 5s, [](tranca::managed::async::guard&) -> awaitable<void> {
                max_concurrent = std::max(max_concurrent, ++concurrent);
                co_await pause(200us);  // Simulates the sale. Meanwhile the thread serves other connections.
                --concurrent;
                ++sold;
            });
        const std::string reply = done ? "sold\n" : "busy\n";
        co_await asio::async_write(socket, asio::buffer(reply), use_awaitable);
    }
}

awaitable<void> accept(tcp::acceptor& acceptor, const tranca::managed::client& redis) {
    for (;;)
        asio::co_spawn(acceptor.get_executor(), serve(co_await acceptor.async_accept(use_awaitable), redis),
                       asio::detached);
}

awaitable<void> buy(tcp::endpoint server, int times) {
    tcp::socket socket{co_await asio::this_coro::executor};
    co_await socket.async_connect(server, use_awaitable);
    std::string reply;
    for (int i = 0; i < times; ++i) {
        co_await asio::async_write(socket, asio::buffer("lamp\n", 5), use_awaitable);
        reply.erase(0, co_await asio::async_read_until(socket, asio::dynamic_buffer(reply), '\n', use_awaitable));
    }
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379"};
    redis.command("PING");  // Fails early if Redis is unreachable.

    asio::io_context loop{1};
    tcp::acceptor acceptor{loop, {asio::ip::make_address("127.0.0.1"), 0}};
    asio::co_spawn(loop, accept(acceptor, redis), asio::detached);

    asio::signal_set signals{loop, SIGTERM};
    signals.async_wait([&](std::error_code, int) { loop.stop(); });

    // Simulate the customers, which would normally be separate programs.
    constexpr int customers = 20;
    int remaining = customers;
    for (int i = 0; i < customers; ++i)
        asio::co_spawn(loop, buy(acceptor.local_endpoint(), 5), [&](const std::exception_ptr& failure) {
            if (failure) std::rethrow_exception(failure);
            if (--remaining == 0) std::raise(SIGTERM);
        });
    loop.run();

    std::cout << "sold: " << sold << '\n';
    std::cout << "max concurrent sales: " << max_concurrent << '\n';
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
