// A smoke test of tranca/managed/asio.hpp with Boost.Asio. The full tests in features/asio_test.cpp use standalone
// Asio.
#define TRANCA_BOOST_ASIO
#include <gtest/gtest.h>

#include <tranca/managed.hpp>
#include <tranca/managed/asio.hpp>
#include <tranca/managed/testing.hpp>

namespace {

namespace asio = boost::asio;
using namespace std::chrono_literals;

class BoostAsio : public ::testing::Test {
protected:
    const tranca::managed::testing::temporary_redis server;
    const tranca::managed::client redis{server.url()};
    const tranca::managed::mutex lock{redis, "thing"};
    asio::io_context loop;
};

TEST_F(BoostAsio, RunsABodyWhileTheLockIsHeld) {
    const auto body = [&](tranca::managed::async::guard&) -> asio::awaitable<void> {
        EXPECT_TRUE(lock.inspect().held());
        co_return;
    };
    auto has_run = asio::co_spawn(loop, tranca::managed::async_with(lock, 5s, body), asio::use_future);
    loop.run();
    EXPECT_TRUE(has_run.get());
}

TEST_F(BoostAsio, CanceledWaitFailsWithOperationAborted) {
    const auto held = lock.acquire();
    asio::cancellation_signal signal;
    std::exception_ptr failure;
    const auto on_completion = [&](std::exception_ptr thrown, const tranca::managed::async::guard&) {
        failure = thrown;
    };
    tranca::managed::async_acquire(
        lock, 60s, asio::bind_cancellation_slot(signal.slot(), asio::bind_executor(loop, on_completion)));
    signal.emit(asio::cancellation_type::terminal);
    loop.run();
    ASSERT_TRUE(failure);
    try {
        std::rethrow_exception(failure);
    } catch (const boost::system::system_error& thrown) {
        EXPECT_EQ(thrown.code(), asio::error::operation_aborted);
    }
}

}  // namespace
