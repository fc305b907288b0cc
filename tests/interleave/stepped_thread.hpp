// A thread that runs one client, and stops before each request that the client sends and wherever it sleeps on the server.
//
//     one.start([&] { lock.try_acquire(); });          // returns when the client is about to send, or has ended
//     one.go_on();                                     // sends, receives the reply, and returns at its next stop
//
// Either the caller runs or the client, never both. Throws std::runtime_error if a client does not stop within 20 seconds.
#pragma once

#include <tranca/detail/net/connection.hpp>

namespace tranca::interleave {

class stepped_thread {
public:
    enum class stop { ended, before_send, before_reply, asleep };

    stepped_thread() : thread_([this] { run(); }) {}
    ~stepped_thread();
    stepped_thread(const stepped_thread&) = delete;
    stepped_thread& operator=(const stepped_thread&) = delete;

    void start(std::function<void()> what);
    void go_on();
    void only_send();  // stops before the reply

    // Its connection is lost, with the replies that are there.
    void break_connection() noexcept;

    // It sends nothing from now on. Returns when it has ended.
    void abort();

    [[nodiscard]] stop where() const { return where_; }
    [[nodiscard]] bool is_aborted() const { return is_aborted_; }

    // The request that it is about to send or has sent last.
    [[nodiscard]] const std::string& bytes() const { return bytes_; }

    // The connection of the last stop.
    [[nodiscard]] detail::connection& connection() const { return *connection_; }

    // For the hook, on the client's thread. current(): null on any other thread.
    [[nodiscard]] static stepped_thread* current() noexcept;
    void stop_before_send(detail::connection& redis, std::string_view bytes);
    void stop_after_send();
    void stop_asleep(detail::connection& redis) noexcept;

private:
    enum class turn { caller, client, nobody };

    void run();
    void stop_at(stop where);

    std::mutex mutex_;
    std::condition_variable has_changed_;
    turn turn_ = turn::caller;
    std::function<void()> body_;
    stop where_ = stop::ended;
    bool only_sends_ = false;
    bool is_aborted_ = false;
    std::string bytes_;
    detail::connection* connection_ = nullptr;
    std::thread thread_;
};

}  // namespace tranca::interleave
