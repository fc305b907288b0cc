#include "verify/faults/managed/gray_failure.hpp"

#include <csignal>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <thread>

#include <tranca/managed/async.hpp>

#include "support/deadline.hpp"

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;
using std::this_thread::sleep_for;

// A crowd is a large number of asynchronous waiters for one lock. The timeout makes it smaller on a busy machine, where
// their polling every 3 s would be enough to overload the server.
constexpr int crowd_size = 2'000;
constexpr auto crowd_timeout = 2s;

constinit thread_local stallable_thread* current_thread = nullptr;
constinit std::atomic<bool> is_sink_blocked{false};

// Stalls only one thread per contended lock, so that each lock still has a healthy thread in this process.
void stall_threads(const degraded_process& process) {
    const auto candidates = process.contended_locks;
    std::set<std::size_t> stalled;
    const auto record_change = [&](const char* change, std::size_t thread) {
        process.log.write({.attempt = change, .target = ::getpid(), .thread = static_cast<std::int64_t>(thread) + 1});
    };
    // If no thread can ever be stalled, the nemesis times out and fails the scenario.
    for (const testing::deadline end{process.settings.failure_duration}; stalled.empty() || !end.expired();
         sleep_for(2ms))
        for (std::size_t thread = 0; thread < candidates; ++thread)
            if (!stalled.contains(thread) && process.threads[thread].try_stall()) {
                stalled.insert(thread);
                record_change("degraded", thread);
            }
    for (const auto thread : stalled) {
        process.threads[thread].resume();
        record_change("recovered", thread);
    }
}

// Lets eight leases expire, each with a lost() callback that blocks until the failure is over.
void block_lost_callbacks(const degraded_process& process) {
    const testing::deadline end{process.settings.failure_duration};
    std::vector<guard> guards;
    std::list<std::stop_callback<std::function<void()>>> callbacks;
    for (int i = 0; i < 8; ++i) {
        const mutex lock{process.redis, "degraded" + std::to_string(i), {.ttl = 300ms, .renew_every = 0ms}};
        guards.push_back(lock.acquire());
        callbacks.emplace_back(guards.back().lost(), [&end] { sleep_for(end.remaining()); });
    }
    sleep_for(end.remaining());
}

// The event handler blocks when this lock is renewed.
void block_sink(const degraded_process& process) {
    const auto held = mutex{process.redis, "degraded", {.ttl = 300ms}}.acquire();
    is_sink_blocked = true;
    sleep_for(process.settings.failure_duration);
    is_sink_blocked = false;
    is_sink_blocked.notify_all();
}

void block_executor(const degraded_process& process) {
    const auto time = process.settings.failure_duration;
    const mutex lock{process.redis, "degraded"};
    async::acquire(lock, 1s, run_inline, [time](const std::exception_ptr&, async::guard held) {
        held.release();
        sleep_for(time);
    });
    sleep_for(time);
}

void read_large_value(const degraded_process& process) {
    for (const testing::deadline end{process.settings.failure_duration}; !end.expired();) {
        try {
            static_cast<void>(fenced_read(process.redis, large_value_key, 1));
        } catch (const error&) {  // the read may time out, as long as the locks are unaffected
        }
    }
}

// A client's requests are executed in order, so this keeps the crowd from growing faster than the server can handle.
void await_earlier_requests(const client& redis) { const auto held = mutex{redis, "degraded"}.acquire(); }

// Takes a contended lock, and queues a crowd behind it. The healthy waiters of that lock queue among the crowd.
guard gather_crowd(const degraded_process& process, const std::stop_token& stop) {
    const auto& redis = process.redis;
    const auto& name = process.settings.crowded_lock;
    const auto lock_with = [&](const lease_options& lease) -> acquirable {
        if (name == "fair") return mutex{redis, name, {LEASE_FIELDS(lease), .fairness = fairness::strict}};
        if (name == "shared") return shared_mutex{redis, name, {LEASE_FIELDS(lease)}};
        return semaphore{redis, name, process.settings.limit, {LEASE_FIELDS(lease)}}.weighted(process.settings.limit);
    };
    process.log.write({.lock = name, .attempt = "outage"});
    auto held = lock_with({.ttl = process.settings.ttl}).acquire();
    const auto lock = lock_with({});
    const testing::deadline end{crowd_timeout};
    for (int i = 0; i < crowd_size && !end.expired(); ++i) {
        async::acquire(
            lock, 1h, run_inline, [](const std::exception_ptr&, async::guard) {}, stop);
        if (i % 100 == 99) await_earlier_requests(redis);
    }
    return held;
}

void stop_crowd(const degraded_process& process) {
    std::stop_source stop;
    auto held = gather_crowd(process, stop.get_token());
    stop.request_stop();
    held.release();
    process.log.write({.lock = process.settings.crowded_lock, .attempt = "restored"});
}

// Removing the request file tells the nemesis to kill the process.
void leave_crowd(const degraded_process& process) {
    const auto held = gather_crowd(process, {});
    std::filesystem::remove(process.settings.request_file);
    sleep_for(1h);
}

const std::map<std::string, void (*)(const degraded_process&)> gray_failures{
    {"stalled_threads", stall_threads}, {"slow_lost_callbacks", block_lost_callbacks},
    {"slow_sink", block_sink},          {"slow_executor", block_executor},
    {"large_value", read_large_value},  {"crowd_stops", stop_crowd},
    {"crowd_dies", leave_crowd}};

}  // namespace

void stallable_thread::attach() {
    current_thread = this;
    std::signal(SIGUSR1, on_signal);
    id_ = ::gettid();
}

void stallable_thread::on_signal(int) {
    auto& thread = *current_thread;
    const int saved_errno = errno;
    thread.is_stalled_ = thread.is_waiting_.load();
    while (thread.is_stalled_ && thread.must_stall_)
        ::poll(nullptr, 0, 10);
    thread.is_stalled_ = false;
    errno = saved_errno;
}

// The library guarantees nothing if a thread stalls while it holds an internal mutex. A thread that has slept for a
// millisecond without a context switch holds none.
bool stallable_thread::is_asleep() const {
    const auto read_status = [this] {
        std::ifstream file{"/proc/self/task/" + std::to_string(id_) + "/status"};
        std::string status;
        for (std::string line; std::getline(file, line);)
            if (line.starts_with("State:") || line.starts_with("voluntary_ctxt_switches:")) status += line;
        return status;
    };
    const auto status = read_status();
    sleep_for(1ms);
    return status.find("sleeping") != std::string::npos && read_status() == status;
}

bool stallable_thread::try_stall() {
    if (!is_waiting_ || !is_asleep() || !is_waiting_) return false;
    must_stall_ = true;
    ::tgkill(::getpid(), id_, SIGUSR1);
    must_stall_ = testing::eventually(200ms, [this] { return is_stalled_.load(); });
    return must_stall_;
}

void slow_handler(const event& happening) noexcept {
    if (happening.type == event::kind::renewed && happening.key == "lock:degraded") is_sink_blocked.wait(true);
}

void run_requested_gray_failure(const degraded_process& process) {
    std::string name;
    if (!(std::ifstream{process.settings.request_file} >> name)) return;
    gray_failures.at(name)(process);
    std::filesystem::remove(process.settings.request_file);
}

}  // namespace tranca::faults_test
