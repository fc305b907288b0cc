// Demonstrates the failure mode of each core primitive, and that the next stage survives the same scenario.
//
//     examples/show-failure-modes        builds and runs this program
//
// Client A is a child process that is really stopped or killed. Client B is this process. The program pauses its
// server, so it always starts one of its own.

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <functional>
#include <future>
#include <iomanip>
#include <iostream>
#include <stdexcept>
#include <string>
#include <thread>

#include <tranca/managed.hpp>
#include <tranca/managed/testing.hpp>
#include <tranca/tranca.hpp>

using namespace std::chrono_literals;
using namespace tranca;
using std::chrono::system_clock;

namespace {

constexpr std::chrono::milliseconds short_ttl = 500ms, long_ttl = 10min;

// Stops this process with all its threads, as a suspended virtual machine or heavy swapping would.
void stop_here() { ::kill(::getpid(), SIGSTOP); }

// Stops this process after it has sent its next write, before it reads the reply. Redis holds that write back until
// the process has stopped.
void stop_after_next_write(tranca::managed::client& redis) {
    redis.command("CLIENT", "PAUSE", 600'000, "WRITE");
    std::thread{[&redis] {
        while (redis.command("INFO", "clients").text().find("blocked_clients:1") == std::string::npos)
            std::this_thread::sleep_for(1ms);
        stop_here();
    }}.detach();
}

// Returns a clock that stops this process after a fair_semaphore has incremented its counter, but before it has read
// its rank.
wall_clock stop_before_ranking(tranca::managed::client& redis) {
    return [&redis] {
        const bool has_number = redis.command("EXISTS", "demo:counter").integer() == 1;
        const bool is_ranked = redis.command("EXISTS", "demo").integer() == 1;
        if (has_number && !is_ranked) stop_here();
        return system_clock::now();
    };
}

// Client A. The constructor returns when `work` has stopped the process.
class stopped_process {
public:
    stopped_process(tranca::managed::client& redis, const std::function<bool()>& work) : pid_(::fork()) {
        if (pid_ == 0) run(work);
        if (pid_ < 0 || !WIFSTOPPED(wait())) throw std::runtime_error{"client A did not stop"};
        redis.command("CLIENT", "UNPAUSE");
    }

    void crash() const {
        ::kill(pid_, SIGKILL);
        wait();
    }

    // Returns the result of `work`.
    bool resume() const {
        ::kill(pid_, SIGCONT);
        const int status = wait();
        if (!WIFEXITED(status)) throw std::runtime_error{"client A failed"};
        return WEXITSTATUS(status) == 1;
    }

private:
    [[noreturn]] static void run(const std::function<bool()>& work) noexcept {
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        ::_exit(work() ? 1 : 0);
    }

    int wait() const {
        int status = 0;
        ::waitpid(pid_, &status, WUNTRACED);
        return status;
    }

    pid_t pid_;
};

// Scenario 1.
std::string crash_while_holding(tranca::managed::client& redis, const acquirable& a, const acquirable& b) {
    const auto work = [&] {
        const auto held = a.acquire();
        stop_here();
        return true;
    };
    stopped_process{redis, work}.crash();
    std::this_thread::sleep_for(1s);
    return b.try_acquire().empty() ? "FAILS the lock is still taken" : "ok    B gets the lock";
}

void crash_after_first_write(tranca::managed::client& redis, const acquirable& a) {
    const auto work = [&] {
        a.acquire().release();  // Warms up, because the first acquire also checks ACL permissions.
        stop_after_next_write(redis);
        return !a.acquire().empty();
    };
    stopped_process{redis, work}.crash();
}

// Scenario 2.
std::string crash_after_first_command(tranca::managed::client& redis, const acquirable& a) {
    crash_after_first_write(redis, a);
    const auto ttl = redis.command("PTTL", "lock:demo").integer();
    if (ttl == -2) throw std::runtime_error{"client A did not get the lock"};
    return ttl == -1 ? "FAILS the key has no TTL" : "ok    the key has a TTL";
}

// A value outside Redis that both processes can write. It rejects a fencing token that is smaller than an earlier one.
class storage {
public:
    storage() {
        if (state_ == MAP_FAILED) throw std::runtime_error{"cannot map shared memory"};
    }

    // Without a fencing token, all holders look the same.
    bool write(const auto& held, char value) const {
        const auto token = held.fence().value_or(0);
        if (token < state_->token) return false;
        *state_ = {token, value};
        return true;
    }

    char value() const { return state_->value; }

private:
    struct state {
        std::uint64_t token;
        char value;
    };

    state* state_ =
        static_cast<state*>(::mmap(nullptr, sizeof(state), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0));
};

// Scenarios 3 and 8.
std::string pause_before_writing(tranca::managed::client& redis, const auto& a, const auto& b) {
    const storage ledger;
    const auto work = [&] {
        const auto held = a.acquire();
        stop_here();
        return ledger.write(held, 'A');
    };
    const stopped_process process{redis, work};
    const auto held = b.acquire();
    ledger.write(held, 'B');
    process.resume();
    return ledger.value() == 'A' ? "FAILS A overwrites the value of B" : "ok    the fencing token of A is rejected";
}

// Scenario 3, for a value in the same Redis as the lock.
std::string pause_before_committing(tranca::managed::client& redis, const px_lock& a, const px_lock& b) {
    const auto work = [&] {
        auto held = a.acquire();
        stop_here();
        try {
            return held.commit({{"SET", "ledger", "A"}})[0].succeeded();
        } catch (const tranca::lease_lost&) {
            return false;
        }
    };
    const stopped_process process{redis, work};
    b.acquire().commit({{"SET", "ledger", "B"}});
    process.resume();
    return redis.command("GET", "ledger").text() == "A" ? "FAILS A overwrites the value of B"
                                                        : "ok    A gets lease_lost and writes nothing";
}

// Waits until both clients have arrived, or until `patience` has passed.
void meet(std::atomic<int>& arrivals, std::chrono::milliseconds patience) {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    ++arrivals;
    while (arrivals < 2 && std::chrono::steady_clock::now() < deadline)
        std::this_thread::sleep_for(1ms);
}

// Scenario 4. A and B are threads, and neither is paused. Between its read and its write, each of them gives the other
// up to `patience` to read too.
std::string transfer_both_ways(connection& redis, std::chrono::milliseconds patience, const auto& lock_both) {
    redis.command("MSET", "alice", 100, "bob", 100);
    std::atomic<int> readers{0};
    const auto transfer = [&](const std::string& from, const std::string& to, int amount) {
        auto guards = lock_both(from, to);
        const auto balances = redis.command("MGET", from, to);
        meet(readers, patience);
        guards.back().commit(
            {{"SET", from, balances[0].integer() - amount}, {"SET", to, balances[1].integer() + amount}});
    };
    auto a = std::async(std::launch::async, transfer, "alice", "bob", 10);
    transfer("bob", "alice", 30);
    a.get();
    return redis.command("GET", "alice").text() == "120" ? "ok    both transfers are applied"
                                                         : "FAILS both commit, but one transfer is lost";
}

// The deadlock ends when the first lock of each client expires.
std::string transfer_under_px_locks(connection& redis) {
    std::atomic<int> holders{0};
    return transfer_both_ways(redis, long_ttl, [&](const std::string& from, const std::string& to) {
        auto first = px_lock{redis, from, {short_ttl}}.acquire();
        meet(holders, long_ttl);
        return std::array{std::move(first), px_lock{redis, to, {long_ttl}}.acquire()};
    });
}

std::string transfer_under_multi_lock(connection& redis) {
    return transfer_both_ways(redis, short_ttl, [&](const std::string& from, const std::string& to) {
        return std::array{multi_lock{redis, {from, to}, {long_ttl}}.acquire()};
    });
}

std::string count_holders(bool a, bool b) {
    if (!a && !b) throw std::runtime_error{"no client got the permit"};
    return a && b ? "FAILS 2 holders of 1 permit" : "ok    1 holder";
}

// Scenario 5. Both clocks stand still, so a busy machine cannot change their difference.
template <class Semaphore>
std::string slow_clock(connection& redis) {
    const auto now = system_clock::now();
    const auto a = Semaphore{redis, "demo", 1, {.ttl = long_ttl, .now = [=] { return now; }}}.try_acquire();
    const auto b = Semaphore{redis, "demo", 1, {.ttl = long_ttl, .now = [=] { return now - 10ms; }}}.try_acquire();
    return count_holders(!!a, !!b);
}

// Scenario 6. `enter_a` stops the process in the middle of its acquire.
std::string pause_while_entering(tranca::managed::client& redis, const auto& enter_a, const auto& b) {
    const stopped_process process{redis, [&] { return !enter_a().empty(); }};
    const auto held = b.try_acquire();
    const bool a_got_in = process.resume();
    return count_holders(a_got_in, !!held);
}

// Scenario 7.
std::string crash_while_entering(tranca::managed::client& redis, const acquirable& permits) {
    crash_after_first_write(redis, permits);
    return permits.try_acquire().empty() ? "FAILS B is refused although permits are free" : "ok    B gets a permit";
}

}  // namespace

int main() try {
    const tranca::managed::testing::temporary_redis server;
    tranca::managed::client redis{server.url() + "?command_timeout=60s"};
    connection core{{.unix_socket = redis.where().path, .command_timeout = 60s}};
    const auto show = [&](const char* name, const std::string& result) {
        std::cout << "   " << std::left << std::setw(19) << name << result << std::endl;
        redis.command("FLUSHALL");
    };

    std::cout << "1. A is killed while it holds the lock. B tries one second later.\n";
    const naive_lock naive{core, "demo"};
    const timeout_lock short_timeout{core, "demo", {.ttl = short_ttl}};
    const timeout_lock long_timeout{core, "demo", {.ttl = long_ttl}};
    show("naive_lock", crash_while_holding(redis, naive, naive));
    show("timeout_lock", crash_while_holding(redis, short_timeout, long_timeout));

    std::cout << "2. A is killed after the first command of its acquire.\n";
    const px_lock long_px{core, "demo", {.ttl = long_ttl}};
    show("timeout_lock", crash_after_first_command(redis, long_timeout));
    show("px_lock", crash_after_first_command(redis, long_px));

    std::cout << "3. A is paused beyond its lease. B gets the lock and writes. Then A writes.\n";
    show("px_lock", pause_before_writing(redis, px_lock{core, "demo", {.ttl = short_ttl}}, long_px));
    show("px_lock + commit()", pause_before_committing(redis, px_lock{core, "demo", {.ttl = short_ttl}}, long_px));
    show("fenced_lock",
         pause_before_writing(redis, fenced_lock{core, "demo", {short_ttl}}, fenced_lock{core, "demo", {long_ttl}}));

    std::cout << "4. A and B lock two accounts in opposite order, and each makes a transfer.\n";
    show("two px_locks", transfer_under_px_locks(core));
    show("multi_lock", transfer_under_multi_lock(core));

    std::cout << "5. A holds the only permit. B tries with a clock that is 10 ms slow.\n";
    show("clock_semaphore", slow_clock<clock_semaphore>(core));
    show("fair_semaphore", slow_clock<fair_semaphore>(core));

    std::cout << "6. A and B race for the last permit. B overtakes A between two commands.\n";
    const auto enter_fair = [&] {
        return fair_semaphore{core, "demo", 1, {.ttl = long_ttl, .now = stop_before_ranking(redis)}}.acquire();
    };
    const auto enter_guarded = [&] {
        const semaphore_options options{.ttl = long_ttl, .now = stop_before_ranking(redis)};
        return guarded_semaphore{core, "demo", 1, options, {.ttl = long_ttl}}.acquire();
    };
    const fair_semaphore fair{core, "demo", 1, {.ttl = long_ttl}};
    const guarded_semaphore guarded{core, "demo", 1, {.ttl = long_ttl}, {.ttl = long_ttl, .wait = 100ms}};
    show("fair_semaphore", pause_while_entering(redis, enter_fair, fair));
    show("guarded_semaphore", pause_while_entering(redis, enter_guarded, guarded));

    std::cout << "7. A is killed while it acquires one of five permits. Then B tries.\n";
    show("guarded_semaphore", crash_while_entering(redis, guarded_semaphore{core, "demo", 5, {long_ttl}, {long_ttl}}));
    show("atomic_semaphore", crash_while_entering(redis, atomic_semaphore{core, "demo", 5, {long_ttl}}));

    std::cout << "8. A is paused beyond its lease. B gets the only permit and writes. Then A writes.\n";
    const auto atomic = [&](tranca::timespan ttl) { return atomic_semaphore{core, "demo", 1, {ttl}}; };
    const auto numbered = [&](tranca::timespan ttl) {
        return tranca::managed::semaphore{redis, "demo", 1, {.ttl = ttl, .numbered = true}};
    };
    show("atomic_semaphore", pause_before_writing(redis, atomic(short_ttl), atomic(long_ttl)));
    show("managed::semaphore", pause_before_writing(redis, numbered(short_ttl), numbered(long_ttl)));
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
