#pragma once

#include <sys/types.h>

#include <chrono>
#include <map>
#include <string>

namespace tranca::virtual_time {

/// Watches all descendants of this process through /proc, to find out whether any of them has work to do.
class process_tree {
public:
    struct activity {
        bool is_idle;                       ///< At one instant, every thread was sleeping or stopped.
        std::chrono::nanoseconds cpu_time;  ///< What the processes have used since the previous sample.
    };

    process_tree();
    [[nodiscard]] activity sample();

private:
    /// A file of one thread. It stays open because it is read thousands of times per second.
    class proc_file {
    public:
        proc_file(pid_t process, pid_t thread, const char* name);
        proc_file(const proc_file&) = delete;
        proc_file& operator=(const proc_file&) = delete;
        ~proc_file();

        /// Returns the current content, which is empty if the thread has exited.
        [[nodiscard]] std::string read() const;

    private:
        int descriptor_;
    };

    struct thread_files {
        thread_files(pid_t process, pid_t thread)
            : stat{process, thread, "stat"}, children{process, thread, "children"} {}

        proc_file stat;
        proc_file children;
    };

    struct process_state {
        std::chrono::nanoseconds cpu_time{0};
        bool has_run = true;  // If so, its threads and children have to be listed again.
        std::map<pid_t, thread_files> threads;
    };

    [[nodiscard]] std::chrono::nanoseconds update_cpu_times();
    [[nodiscard]] bool are_all_blocked() const;
    void list_threads(pid_t pid, process_state& process);
    void add_processes(const proc_file& children);

    proc_file own_children_;
    std::map<pid_t, process_state> processes_;
    bool has_changed_ = false;  // Something has run, started or exited during the current sample.
};

}  // namespace tranca::virtual_time
