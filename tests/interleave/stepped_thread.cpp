#include "interleave/stepped_thread.hpp"

#include <sys/socket.h>

namespace tranca::interleave {

namespace {

thread_local stepped_thread* this_one = nullptr;

}  // namespace

stepped_thread* stepped_thread::current() noexcept { return this_one; }

stepped_thread::~stepped_thread() {
    {
        const std::lock_guard lock{mutex_};
        turn_ = turn::nobody;
        has_changed_.notify_all();
    }
    thread_.join();
}

void stepped_thread::run() {
    this_one = this;
    std::unique_lock lock{mutex_};
    for (;;) {
        has_changed_.wait(lock, [&] { return turn_ != turn::caller; });
        if (turn_ == turn::nobody) return;
        lock.unlock();
        std::exchange(body_, nullptr)();
        lock.lock();
        where_ = stop::ended;
        turn_ = turn::caller;
        has_changed_.notify_all();
    }
}

void stepped_thread::go_on() {
    std::unique_lock lock{mutex_};
    turn_ = turn::client;
    has_changed_.notify_all();
    if (!has_changed_.wait_for(lock, std::chrono::seconds{20}, [&] { return turn_ == turn::caller; }))
        throw std::runtime_error("a client neither ends nor sends");
}

void stepped_thread::stop_at(stop where) {
    std::unique_lock lock{mutex_};
    where_ = where;
    turn_ = turn::caller;
    has_changed_.notify_all();
    has_changed_.wait(lock, [&] { return turn_ == turn::client; });
}

void stepped_thread::start(std::function<void()> what) {
    body_ = std::move(what);
    is_aborted_ = false;
    go_on();
}

void stepped_thread::only_send() {
    only_sends_ = true;
    go_on();
    only_sends_ = false;  // it may not have been able to
}

void stepped_thread::break_connection() noexcept {
    try {
        while (connection_->try_receive(clock::now())) {
        }
    } catch (const error&) {
        // There is nothing more.
    }
    ::shutdown(connection_->descriptor(), SHUT_RDWR);
}

void stepped_thread::abort() {
    is_aborted_ = true;
    if (where_ == stop::asleep) break_connection();
    if (where_ != stop::ended) go_on();
}

void stepped_thread::stop_before_send(detail::connection& redis, std::string_view bytes) {
    connection_ = &redis;
    bytes_ = bytes;
    if (!is_aborted_) stop_at(stop::before_send);
    if (is_aborted_) throw error(errc::forked, "a test ended this client");
}

void stepped_thread::stop_after_send() {
    if (std::exchange(only_sends_, false)) stop_at(stop::before_reply);
}

void stepped_thread::stop_asleep(detail::connection& redis) noexcept {
    connection_ = &redis;
    if (is_aborted_) break_connection();
    else stop_at(stop::asleep);
}

}  // namespace tranca::interleave
