// A thread that polls sockets and, between polls, runs jobs submitted by other threads.
//
//     poll_thread thread{prepare, handle};
//     const auto count = thread.run([&] { return connections.size(); });  // Blocks until the job has run.
//
// Both callbacks and all jobs run on that thread, so the state that they share needs no locking.
#pragma once

#include <poll.h>
#include <sys/types.h>

#include <deque>
#include <functional>
#include <future>
#include <mutex>
#include <thread>
#include <type_traits>
#include <vector>

#include "support/deadline.hpp"
#include "support/socket.hpp"

namespace tranca::testing {

class poll_thread {
public:
    // Adds the descriptors to poll, and returns the latest time at which to wake up.
    using prepare_function = std::function<steady::time_point(std::vector<pollfd>&)>;
    // Receives the polled descriptors after each wait.
    using event_handler = std::function<void(const std::vector<pollfd>&)>;

    poll_thread(prepare_function prepare, event_handler handle);
    ~poll_thread();
    poll_thread(const poll_thread&) = delete;
    poll_thread& operator=(const poll_thread&) = delete;

    template <typename Job>
    std::invoke_result_t<Job&> run(Job job) {
        using signature = std::invoke_result_t<Job&>();
        // Going through std::function instantiates the task once per result type instead of once per lambda.
        std::packaged_task<signature> task{std::function<signature>{std::move(job)}};
        auto result = task.get_future();
        post([&task] { task(); });
        return result.get();
    }

private:
    void post(std::function<void()> job);
    void loop();
    void wait(std::vector<pollfd>& watched, steady::time_point until) const;
    void do_jobs();

    prepare_function prepare_;
    event_handler handle_;
    unique_fd wakeup_;
    std::mutex mutex_;
    std::deque<std::function<void()>> jobs_;
    bool stop_{false};
    pid_t owner_;
    std::thread thread_;
};

}  // namespace tranca::testing
