// An RAII handle for a child process, which the destructor kills.
//
//     process server = process::start({"redis-server", "--port", "7001"}, {.output = log_path});
//     server.freeze();
//     server.resume();
//
// Linux also kills the child if its parent dies, even from SIGKILL. A handle that was inherited through fork()
// does nothing.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "support/shared_memory.hpp"

namespace tranca::testing {

// The thread sanitizer does not lock its allocator around fork(), so the child of a parent with busy threads may hang.
// It finds no races in such a child anyway.
#define SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER() \
    if (thread_sanitizer) GTEST_SKIP() << "the child may inherit a lock of the sanitizer"

#if defined(__SANITIZE_THREAD__)
inline constexpr bool thread_sanitizer = true;
#elif defined(__has_feature)
inline constexpr bool thread_sanitizer = __has_feature(thread_sanitizer);
#else
inline constexpr bool thread_sanitizer = false;
#endif

#if defined(__SANITIZE_ADDRESS__)
inline constexpr bool address_sanitizer = true;
#elif defined(__has_feature)
inline constexpr bool address_sanitizer = __has_feature(address_sanitizer);
#else
inline constexpr bool address_sanitizer = false;
#endif

struct exit_status {
    bool by_signal{false};
    int code{0};  // The exit code or the signal number.

    [[nodiscard]] bool ok() const { return !by_signal && code == 0; }
    friend bool operator==(const exit_status& a, const exit_status& b) {
        return a.by_signal == b.by_signal && a.code == b.code;
    }
    friend bool operator!=(const exit_status& a, const exit_status& b) { return !(a == b); }
    friend std::ostream& operator<<(std::ostream& out, const exit_status& status);
};

struct process_options {
    std::filesystem::path output{};     // Receives stdout and stderr in append mode. Inherited if empty.
    std::filesystem::path directory{};  // The working directory. Inherited if empty.
    int channel{-1};  // A socket that becomes stdin and stdout, which leaves only stderr for `output`.
};

class process {
public:
    using options = process_options;

    // Starts a program found in PATH. The program gets no descriptors other than the three standard ones.
    [[nodiscard]] static process start(const std::vector<std::string>& words, const options& settings = {});
    // Runs `body` in a forked child, and passes its result to _exit().
    [[nodiscard]] static process fork(const std::function<int()>& body);

    process() = default;
    process(process&& other) noexcept;
    process& operator=(process&& other) noexcept;
    ~process();

    [[nodiscard]] pid_t pid() const { return pid_; }
    [[nodiscard]] bool running();  // A frozen process counts as running.
    [[nodiscard]] bool frozen() const { return frozen_; }

    void freeze();  // Sends SIGSTOP and waits until the process has stopped.
    void resume();  // Sends SIGCONT.
    void signal(int number);
    void terminate();       // Sends SIGTERM and waits for the exit. Throws if that takes a minute.
    exit_status sigkill();  // Sends SIGKILL and reaps the process.
    std::optional<exit_status> wait(std::chrono::milliseconds limit);  // Returns nullopt on timeout.

private:
    explicit process(pid_t pid);
    void update_status(int flags);     // Calls waitpid() with these flags.
    [[nodiscard]] bool alive() const;  // Returns true for a child of this process that has not been reaped.

    pid_t pid_{-1};
    pid_t owner_{-1};
    bool frozen_{false};
    std::optional<exit_status> status_;
};

// Runs a function in a forked process.
//
//     child_process holder{[&] { connection redis{url}; px_lock(redis, "a").acquire().release(); }};
//     EXPECT_EQ(holder.wait(2s), exited(0));
//
// The function may return an exit status. An exception, a failed EXPECT, a nonzero status or a fatal signal other than
// SIGKILL fails the test, even if it never reads that status. The child leaves through _exit(), so it does not destroy
// the objects that it inherited. Fork before starting threads where possible, because the other threads do not exist in
// the child.
class child_process : public process {
public:
    template <typename Body>
    explicit child_process(Body body) {
        start_child([&body] { return status_of(body); });
    }
    ~child_process();

private:
    template <typename Body>
    static int status_of(Body& body) {
        if constexpr (std::is_void_v<std::invoke_result_t<Body&>>) {
            body();
            return 0;
        } else {
            return static_cast<int>(body());
        }
    }

    void start_child(const std::function<int()>& body);

    shared_memory<std::atomic<bool>> has_failed_{false};
};

[[nodiscard]] inline std::optional<exit_status> exited(int code) { return exit_status{false, code}; }

}  // namespace tranca::testing
