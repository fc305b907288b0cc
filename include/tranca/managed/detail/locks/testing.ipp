#include <tranca/managed/testing.hpp>

#include <stdexcept>

#include <tranca/detail/system/host.hpp>
#include <tranca/managed/detail/protocol/mutex_protocol.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>

namespace tranca::inline TRANCA_ABI::managed::testing {

// The in-memory stand-in for Redis, shared by a fake lock and its leases.
struct fake_lock::memory final : detail::lease_backend {
    mutable std::mutex mutex;
    state now = state::working;
    std::uint64_t fence = 0;
    std::weak_ptr<detail::lease> holder;

    static error timeout_error() { return {errc::timeout, "no reply from the fake server", effect::in_doubt}; }

    detail::broadcast send(detail::wait_context&, const detail::lock_context&, const detail::call_options&,
                           const request_maker&) const override {
        return {};
    }

    detail::task<detail::lock_result> await(detail::wait_context&, const detail::lock_context&,
                                            const detail::broadcast&, detail::wait_limit) const override {
        const std::lock_guard guard{mutex};
        if (now == state::silent) co_return detail::lock_result{.failure = timeout_error(), .was_in_doubt = true};
        co_return detail::lock_result{.value =
                                          now == state::taken ? detail::ownership::foreign : detail::ownership::ours};
    }

    std::optional<lock_state> inspect() const override {
        const std::lock_guard guard{mutex};
        if (now == state::silent) throw timeout_error();
        const auto held = holder.lock();
        lock_state result{.name = "fake"};
        if (now == state::taken || (held && held->held())) result.holders.push_back({.label = "fake", .key = "fake"});
        return result;
    }

    void lose(state next, const char* why) {
        std::shared_ptr<detail::lease> loser;
        {
            const std::lock_guard guard{mutex};
            now = next;
            loser = std::exchange(holder, {}).lock();
        }
        if (loser) loser->mark_lost(why);  // Outside the mutex, because a callback may use the lock.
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

    [[nodiscard]] detail::acquired_lease acquire(detail::wait_context& requester,
                                                 clock::time_point deadline) const override {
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
        if (memory_->now == state::silent) throw memory::timeout_error();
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

temporary_redis::temporary_redis(const std::string& program) : owner_(detail::os::process_id()) {
    directory_ = detail::os::make_private_directory((std::filesystem::temp_directory_path() / "tranca-").string());
    if (directory_.empty()) throw std::runtime_error{"cannot create a temporary directory for a Unix socket"};
    pid_ = detail::os::start_child({program, "--port", "0", "--unixsocket", (directory_ / "redis.sock").string(),
                                    "--dir", directory_.string(), "--save", "", "--appendonly", "no"});
    constexpr milliseconds limit{10'000};
    for (const auto until = detail::deadline_after(limit); pid_ > 0 && clock::now() < until;) {
        try {
            client{url()}.command("PING");
            return;
        } catch (const error&) {
            if (detail::os::reap_child(pid_)) pid_ = -1;
            std::this_thread::sleep_for(milliseconds{5});
        }
    }
    end();
    throw std::runtime_error{"cannot start " + program + ": is it installed?"};
}

temporary_redis::~temporary_redis() { end(); }

std::string temporary_redis::url() const { return "unix://" + (directory_ / "redis.sock").string(); }

void temporary_redis::end() noexcept {
    if (detail::os::process_id() != owner_) return;  // A forked child must not stop its parent's server.
    if (pid_ > 0) detail::os::kill_child(pid_);
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
}

}  // namespace tranca::inline TRANCA_ABI::managed::testing
