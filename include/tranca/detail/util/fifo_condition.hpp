#pragma once

#include <condition_variable>
#include <list>
#include <mutex>

#include <tranca/detail/util/durations.hpp>
#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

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
