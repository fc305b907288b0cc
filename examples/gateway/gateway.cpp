// An HTTP gateway that forwards at most five concurrent calls of each account to a backend. All copies of it that use
// the same Redis share that limit. The backend has to abort a call whose socket is closed.
//
//     gateway URL PORT BACKEND_PORT [SECONDS]
//
// `GET /alice/report` is a call of the account "alice", and `GET /` is a health check. A call waits up to SECONDS (10)
// for its permit, which has the same TTL. Both ports are on 127.0.0.1. SIGINT and SIGTERM release all permits and exit.

#include <chrono>
#include <csignal>
#include <exception>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <string>

#include <tranca/fmt.hpp>

#include "locking_loop.hpp"

using namespace std::chrono_literals;
using asio::awaitable;
using asio::use_awaitable;
using asio::ip::tcp;

namespace {

struct settings {
    tranca::connection redis;
    tcp::endpoint backend;
    std::chrono::seconds timeout;
};

std::string response_with(const char* status) { return fmt::format("HTTP/1.0 {0}\r\n\r\n{0}\n", status); }

// Ends the operations on a socket at `deadline`, unless the returned timer has been destroyed by then.
asio::steady_timer close_at(const std::shared_ptr<tcp::socket>& socket, tranca::clock::time_point deadline) {
    asio::steady_timer timer{socket->get_executor(), deadline};
    timer.async_wait([socket](asio::error_code canceled) {
        if (!canceled) socket->close();
    });
    return timer;
}

awaitable<std::string> call_backend(tcp::endpoint address, std::string path, tranca::clock::time_point deadline) {
    const auto executor = co_await asio::this_coro::executor;
    const auto backend = std::make_shared<tcp::socket>(executor);
    const auto watchdog = close_at(backend, deadline);
    const auto request = fmt::format("GET {} HTTP/1.0\r\n\r\n", path);
    co_await backend->async_connect(address, use_awaitable);
    co_await asio::async_write(*backend, asio::buffer(request), use_awaitable);

    std::string response;
    asio::error_code ending;
    co_await asio::async_read(*backend, asio::dynamic_buffer(response), asio::redirect_error(use_awaitable, ending));
    if (ending != asio::error::eof) throw asio::system_error{ending};
    co_return response;
}

awaitable<std::string> respond(locking_loop& loop, const settings& config, std::string request) {
    std::string method, path;
    std::istringstream{request} >> method >> path;
    if (method != "GET" || !path.starts_with('/')) co_return response_with("400 Bad Request");
    if (path == "/") co_return response_with("200 OK");
    const auto account = path.substr(1, path.find_first_of("/?", 1) - 1);  // A real gateway would authenticate it.

    try {
        const tranca::atomic_semaphore calls{config.redis, std::string{"calls:"} + account, 5, {config.timeout}};
        const auto permit = co_await loop.try_acquire_for(calls, config.timeout);
        if (!permit) co_return response_with("429 Too Many Requests");
        co_return co_await call_backend(config.backend, path, permit->safe_until());  // Ends before the permit does.
    } catch (const tranca::error& failure) {
        fmt::print(stderr, "{}\n", failure);
        co_return response_with("503 Service Unavailable");
    } catch (const asio::system_error& failure) {
        fmt::print(stderr, "cannot call the backend: {}\n", failure.what());
        co_return response_with("502 Bad Gateway");
    }
}

// A failed read or write ends only this coroutine. Nothing watches the client between the two, so a request still waits
// for its permit and calls the backend after its client has left.
awaitable<void> serve(locking_loop& loop, const settings& config, std::shared_ptr<tcp::socket> client) {
    constexpr std::size_t max_request_size = 8'192;
    const auto watchdog = close_at(client, tranca::clock::now() + 2 * config.timeout + 30s);
    std::string request;
    co_await asio::async_read_until(*client, asio::dynamic_buffer(request, max_request_size), "\r\n\r\n",
                                    use_awaitable);
    const auto response = co_await respond(loop, config, request);
    co_await asio::async_write(*client, asio::buffer(response), use_awaitable);
}

awaitable<void> accept_clients(locking_loop& loop, const settings& config, tcp::acceptor listener) {
    for (;;) {
        const auto client = std::make_shared<tcp::socket>(loop.context());
        asio::error_code failure;
        co_await listener.async_accept(*client, asio::redirect_error(use_awaitable, failure));
        if (failure) {  // The process is probably out of file descriptors.
            fmt::print(stderr, "cannot accept a client: {}\n", failure.message());
            asio::steady_timer pause{loop.context(), 100ms};
            co_await pause.async_wait(use_awaitable);
            continue;
        }
        asio::co_spawn(loop.context(), serve(loop, config, client), asio::detached);
    }
}

tcp::endpoint local_port(const char* number) {
    return {asio::ip::address_v4::loopback(), static_cast<unsigned short>(std::stoi(number))};
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc < 4) throw std::invalid_argument{"usage: gateway URL PORT BACKEND_PORT [SECONDS]"};
    const std::chrono::seconds timeout{argc > 4 ? std::stoi(argv[4]) : 10};
    const settings config{tranca::connection{argv[1]}, local_port(argv[3]), timeout};
    config.redis.on_event([](const tranca::event& e) {
        if (is_failure(e.type)) fmt::print(stderr, "{}\n", e);
    });

    locking_loop loop;
    asio::signal_set signals{loop.context(), SIGINT, SIGTERM};
    signals.async_wait([&](asio::error_code, int) { loop.context().stop(); });
    tcp::acceptor listener{loop.context(), local_port(argv[2])};
    fmt::print(stderr, "listening on port {}\n", listener.local_endpoint().port());
    asio::co_spawn(loop.context(), accept_clients(loop, config, std::move(listener)), asio::detached);
    loop.context().run();
} catch (const std::exception& failure) {
    fmt::print(stderr, "{}\n", failure.what());
    return 1;
}
