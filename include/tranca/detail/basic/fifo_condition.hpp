#pragma once

#include <condition_variable>
#include <list>
#include <memory>
#include <mutex>
#include <string>

#include <tranca/detail/basic/round_trip.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A context that one request has to itself. Destroying the loan gives it back, and its source then discards it if `err`
/// is set.
struct context_loan {
    std::shared_ptr<redisContext> context;
    milliseconds timeout{0};  ///< The timeout for a round trip.
};

/// The lowest layer of the basic tier, which is an owned_pool, an application_pool or a borrowed_context.
class context_source {
public:
    virtual ~context_source() = default;

    /// Returns a context that is ready for a request. A failure is never in doubt, because nothing has been sent.
    [[nodiscard]] virtual context_loan take() = 0;

    /// Makes sure that the next context is a new one, if giving back a failed context has not done that already.
    virtual void discard_all() {}

    /// Returns whether the application also uses the contexts, and so may have left replies unread.
    [[nodiscard]] virtual bool is_lent() const noexcept = 0;

    /// Returns whether a failed context is replaced.
    [[nodiscard]] virtual bool can_reconnect() const noexcept { return true; }

    /// Returns whether a request cannot collide with the application's own use of a context.
    [[nodiscard]] virtual bool is_thread_safe() const noexcept = 0;
};

/// The condition on which threads wait for a context, in the order of their arrival. With a plain condition variable, a
/// busy thread could keep a context to itself until the leases of the others expire. The caller's mutex guards it.
class fifo_condition {
public:
    /// Waits until this caller is the first in line and `is_ready` returns true, or throws errc::timeout.
    template <class Predicate>
    void wait(std::unique_lock<std::mutex>& lock, milliseconds timeout, Predicate is_ready) {
        if (line_.empty() && is_ready()) return;
        const auto deadline = deadline_after(timeout);
        place own{*this};
        while (line_.front() != &own || !is_ready()) {
            if (clock::now() >= deadline) throw error(errc::timeout, "waiting for a free connection");
            own.turn.wait_until(lock, deadline);
        }
    }

    void notify() noexcept {
        if (!line_.empty()) line_.front()->turn.notify_one();
    }

private:
    struct place {
        explicit place(fifo_condition& condition) : owner(condition) { owner.line_.push_back(this); }
        ~place() {
            owner.line_.remove(this);
            owner.notify();
        }

        fifo_condition& owner;
        std::condition_variable turn;
    };

    std::list<place*> line_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
