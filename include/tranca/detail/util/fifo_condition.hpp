#pragma once

#include <condition_variable>
#include <list>
#include <mutex>

#include <tranca/detail/util/durations.hpp>
#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A condition on which threads wait in the order of their arrival. With a plain condition variable, a busy thread
/// could keep a context or a lock to itself. Callers must hold the same mutex for every member function.
class fifo_condition {
public:
    /// Waits until this caller is the first in line and `is_ready` returns true. Returns false after the timeout.
    template <class Predicate>
    [[nodiscard]] bool wait_for(std::unique_lock<std::mutex>& lock, milliseconds timeout, Predicate is_ready) {
        if (line_.empty() && is_ready()) return true;
        const auto deadline = deadline_after(timeout);
        place own{*this};
        while (line_.front() != &own || !is_ready()) {
            if (clock::now() >= deadline) return false;
            own.turn.wait_until(lock, deadline);
        }
        return true;
    }

    /// Like wait_for(), but throws errc::timeout, with a message about waiting for a connection, instead of returning
    /// false.
    template <class Predicate>
    void wait(std::unique_lock<std::mutex>& lock, milliseconds timeout, Predicate is_ready) {
        const bool has_turn = wait_for(lock, timeout, is_ready);
        if (!has_turn) throw error(errc::timeout, "waiting for a free connection");
    }

    [[nodiscard]] bool has_waiters() const noexcept { return !line_.empty(); }

    void notify() noexcept {
        if (!line_.empty()) line_.front()->turn.notify_one();
    }

private:
    struct place {
        explicit place(fifo_condition& condition)
            : owner(condition), position(owner.line_.insert(owner.line_.end(), this)) {}
        ~place() {
            owner.line_.erase(position);
            owner.notify();
        }

        fifo_condition& owner;
        const std::list<place*>::iterator position;
        std::condition_variable turn;
    };

    std::list<place*> line_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
