// process: one child process, ended by its pid when the object goes.
//
//     process server = process::start({"redis-server", "--port", "7001"}, {.output = log_path});
//     server.freeze();
//     server.resume();
//
// The child is killed by the kernel when the test process dies, even by kill -9. In a forked copy of the test process
// the object does nothing.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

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

struct exit_status {
    bool by_signal{false};
    int code{0};  // exit status or signal number

    [[nodiscard]] bool ok() const { return !by_signal && code == 0; }
    friend bool operator==(const exit_status&, const exit_status&) = default;
    friend std::ostream& operator<<(std::ostream& out, const exit_status& status);
};

struct process_options {
    std::filesystem::path output{};     // stdout and stderr are appended here; empty: those of the test
    std::filesystem::path directory{};  // working directory; empty: that of the test
};

class process {
public:
    using options = process_options;

    // Runs a program found in PATH. Nothing but the three standard descriptors is passed on.
    [[nodiscard]] static process start(const std::vector<std::string>& words, const options& settings = {});
    // Runs `body` in a forked copy of this process and ends it with the status returned, by _exit.
    [[nodiscard]] static process fork(const std::function<int()>& body);

    process() = default;
    process(process&& other) noexcept;
    process& operator=(process&& other) noexcept;
    ~process();

    [[nodiscard]] pid_t pid() const { return pid_; }
    [[nodiscard]] bool running();  // has not ended; frozen counts as running

    void freeze();  // SIGSTOP; returns when it stands still
    void resume();  // SIGCONT
    void signal(int number);
    exit_status kill_hard();                                           // SIGKILL; returns when it is gone
    std::optional<exit_status> wait(std::chrono::milliseconds limit);  // nullopt: still running

private:
    explicit process(pid_t pid);
    void look(int flags);              // waitpid() with these flags
    [[nodiscard]] bool alive() const;  // of this very process, and not known to have ended

    pid_t pid_{-1};
    pid_t owner_{-1};
    bool frozen_{false};
    std::optional<exit_status> status_;
};

// Runs a function in a forked process.
//
//     child_process holder{[&] { client redis{url}; auto held = mutex{redis, "a"}.acquire(); barrier.wait(); }};
//     holder.kill_hard();
//     EXPECT_EQ(holder.wait(2s), exited(0));
//
// The function may return a status. An exception ends the child with status 101 and its text on stderr, a failed EXPECT
// with 102. The child ends by _exit, so that it destroys nothing it inherited; it is killed when its parent dies. Start
// children before threads where you can: only the calling thread lives on in the child.
class child_process : public process {
public:
    static constexpr int threw = 101;
    static constexpr int failed = 102;

    template <typename Body>
    explicit child_process(Body body)
        : process{fork([&body] {
              if constexpr (std::is_void_v<std::invoke_result_t<Body&>>) {
                  body();
                  return 0;
              } else {
                  return static_cast<int>(body());
              }
          })} {}
};

[[nodiscard]] inline std::optional<exit_status> exited(int code) {
    return exit_status{.by_signal = false, .code = code};
}

}  // namespace tranca::testing
