#pragma once

#include <mutex>
#include <thread>
#include <vector>

#include <tranca/adapters/detail/lent_round_trip.hpp>
#include <tranca/detail/session/session.hpp>
#include <tranca/detail/util/fifo_condition.hpp>
#include <tranca/detail/util/process_local.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A session on a single context of the application, on which threads take turns.
class borrowed_context final : public session {
public:
    explicit borrowed_context(redisContext& context) { reset(context); }

    std::vector<reply> pipeline(const std::vector<command_words>& commands, const send_options& options) override {
        const turn exclusive{state_.get()};
        if (exclusive.shared.context == nullptr) throw error(errc::forked, "the borrowed redisContext");
        return hiredis::lent_round_trip(*exclusive.shared.context, commands, options.undo);
    }

    bool can_reconnect() const noexcept override { return false; }
    int max_requests() const noexcept override { return 1; }
    bool is_thread_safe() const noexcept override { return false; }

    /// Replaces the context without touching the old one, which the application may already have freed.
    void reset(redisContext& context) {
        const turn exclusive{state_.get()};
        exclusive.shared.context = &context;
    }

private:
    struct state {
        std::mutex mutex;
        fifo_condition available;
        std::thread::id user;
        redisContext* context = nullptr;  // Only the thread `user` may access it. Null in a forked child.
    };

    // Exclusive access to the context.
    struct turn {
        explicit turn(state& current) : shared(current) {
            std::unique_lock lock{shared.mutex};
            if (shared.user == std::this_thread::get_id())
                throw error(errc::invalid_argument, "this thread is already in a request on the borrowed redisContext");
            shared.available.wait(lock, hiredis::lent_context_timeout,
                                  [this] { return shared.user == std::thread::id{}; });
            shared.user = std::this_thread::get_id();
        }
        ~turn() {
            const std::lock_guard lock{shared.mutex};
            shared.user = {};
            shared.available.notify();
        }

        state& shared;
    };

    process_local<state> state_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
