// A long-lived stream that keeps its permit, and is closed when it loses it ("Redis in Action", section 6.3.3).
//
//     stream_with_permit URL
//
// The account may have one stream. The main thread shows that it outlasts the TTL, and then deletes its permit.

#include <chrono>
#include <cstdio>
#include <future>
#include <stdexcept>
#include <string>
#include <thread>

#include <fmt/format.h>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

namespace {

// Stands in for a socket on which nothing arrives, and which shutdown() would close.
class idle_stream {
public:
    // Blocks until there is a message, and returns false if the stream is closed instead.
    bool read() const { return has_message_.get(); }
    void close() { end_.set_value(false); }

private:
    std::promise<bool> end_;
    std::shared_future<bool> has_message_ = end_.get_future();
};

// A thread that is blocked in read() cannot check its guard, so on_lost has to interrupt it.
void serve(tranca::guard acquired) {
    idle_stream stream;  // It is declared first, so that it outlives the guard.
    tranca::renewal_options options;
    options.max_hold = 1h;  // No stream keeps its permit for much longer than this.
    options.on_lost = [&](const tranca::error& loss) {
        fmt::print("closing the stream: {}\n", loss.what());
        stream.close();
    };
    const tranca::renewing_guard permit{std::move(acquired), options};
    while (stream.read())
        fmt::print("forwarding a message\n");
    fmt::print("the stream has ended\n");
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc < 2) throw std::invalid_argument{"usage: stream_with_permit URL"};
    auto options = tranca::connection_options::parse(argv[1]);
    options.command_timeout = 400ms;  // Leaves a renewal time for a retry.
    options.connect_timeout = 400ms;
    tranca::connection redis{options};
    const tranca::atomic_semaphore streams{redis, "streams:alice", 1, {2s}};
    auto first = std::async(std::launch::async, serve, streams.acquire());

    std::this_thread::sleep_for(4s);
    const bool is_refused = streams.try_acquire().empty();
    fmt::print("a second stream is {} after two TTLs\n", is_refused ? "refused" : "admitted");

    fmt::print("the permit is deleted\n");
    redis.command("DEL", streams.main_key());
    first.get();
} catch (const std::exception& failure) {
    fmt::print(stderr, "{}\n", failure.what());
    return 1;
}
