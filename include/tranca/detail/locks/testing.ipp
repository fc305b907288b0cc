#include <tranca/testing.hpp>

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <stdexcept>

#include <tranca/detail/protocol/mutex_protocol.hpp>
#include <tranca/detail/runtime/lock.hpp>

namespace tranca::testing {

// What a fake lock and its leases share.
struct fake_lock::memory final : detail::lease_backend {
    mutable std::mutex mutex;
    state now = state::working;
    std::uint64_t fence = 0;
    std::weak_ptr<detail::lease> holder;

    static error silence() { return {errc::timeout, "no reply from the fake server", effect::in_doubt}; }

    detail::broadcast send(detail::caller&, const detail::lock_context&, const detail::call_options&,
                           const request_maker&) const override {
        return {};
    }

    detail::task<detail::lock_result> await(detail::caller&, const detail::lock_context&, const detail::broadcast&,
                                            detail::wait_limit) const override {
        const std::lock_guard guard{mutex};
        if (now == state::silent) co_return detail::lock_result{.failure = silence(), .was_in_doubt = true};
        co_return detail::lock_result{.value = now == state::taken ? -1 : 1};
    }

    void lose(state next, const char* why) {
        std::shared_ptr<detail::lease> loser;
        {
            const std::lock_guard guard{mutex};
            now = next;
            loser = std::exchange(holder, {}).lock();
        }
        if (loser) loser->report_lost(why);  // with nothing locked: a listener may use the lock
    }
};

class fake_lock::lock final : public detail::lock {
public:
    explicit lock(const std::shared_ptr<memory>& shared)
        : detail::lock({.clients = {std::make_shared<detail::client_state>(endpoint{}, client_options{})},
                        .commands = {std::make_shared<detail::mutex_protocol>(key{"fake"}, milliseconds{0}, "",
                                                                              milliseconds{0})},
                        .times = detail::lease_times::endless(),
                        .backend = shared}),
          memory_(shared) {}

    [[nodiscard]] detail::acquired_lease acquire(detail::caller& requester, clock::time_point deadline) const override {
        for (;;) {
            if (auto held = try_once()) co_return held;
            const auto now = clock::now();
            if (now >= deadline || requester.is_stopped()) co_return nullptr;
            co_await requester.wait_until(std::min(deadline, now + milliseconds{1}));
        }
    }

private:
    std::shared_ptr<detail::lease> try_once() const {
        const std::lock_guard guard{memory_->mutex};
        if (memory_->now == state::silent) throw memory::silence();
        const auto other = memory_->holder.lock();
        if (memory_->now == state::taken || (other && other->held())) return nullptr;
        auto held =
            start_lease({.keys{{detail::token::generate(), ++memory_->fence}}, .lease_start = detail::lease_now()});
        memory_->holder = held;
        return held;
    }

    std::shared_ptr<memory> memory_;
};

fake_lock::fake_lock() : fake_lock(std::make_shared<memory>()) {}

fake_lock::fake_lock(const std::shared_ptr<memory>& shared)
    : acquirable(std::make_shared<lock>(shared)), memory_(shared) {}

void fake_lock::set(state now) const {
    if (now == state::taken) return memory_->lose(now, "another owner has the key");
    if (now == state::silent) return memory_->lose(now, "the lease ended");
    const std::lock_guard guard{memory_->mutex};
    memory_->now = now;
}

void fake_lock::expire() const { memory_->lose(state::working, "the key was gone"); }

temporary_redis::temporary_redis(const std::string& program) : owner_(::getpid()) {
    auto name = (std::filesystem::temp_directory_path() / "tranca-XXXXXX").native();
    if (::mkdtemp(name.data()) == nullptr) throw std::runtime_error{"cannot make a temporary directory"};
    directory_ = name;
    const auto socket = (directory_ / "redis.sock").native();
    pid_ = ::fork();
    if (pid_ == 0) {
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        const int nothing = ::open("/dev/null", O_RDWR);
        ::dup2(nothing, STDOUT_FILENO);
        if (::getppid() == owner_)
            ::execlp(program.c_str(), program.c_str(), "--port", "0", "--unixsocket", socket.c_str(), "--dir",
                     directory_.c_str(), "--save", "", "--appendonly", "no", static_cast<char*>(nullptr));
        ::_exit(127);
    }
    constexpr milliseconds limit{10'000};
    for (const auto until = deadline_after(limit); pid_ > 0 && clock::now() < until;) {
        try {
            client{url()}.command("PING");
            return;
        } catch (const error&) {
            if (::waitpid(pid_, nullptr, WNOHANG) == pid_) pid_ = -1;
            std::this_thread::sleep_for(milliseconds{5});
        }
    }
    end();
    throw std::runtime_error{"cannot start " + program + ": is it installed?"};
}

temporary_redis::~temporary_redis() { end(); }

std::string temporary_redis::url() const { return "unix://" + (directory_ / "redis.sock").native(); }

void temporary_redis::end() noexcept {
    if (::getpid() != owner_) return;  // a copy in a child after fork()
    if (pid_ > 0) {
        ::kill(pid_, SIGKILL);
        ::waitpid(pid_, nullptr, 0);
    }
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
}

}  // namespace tranca::testing
