#pragma once

#include <atomic>
#include <thread>

#include <tranca/detail/system/cached_process_id.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Works like std::call_once in each forked child, and does nothing in the process that has created it. It cannot use a
/// mutex, because a child may inherit that in a locked state.
class once_per_fork {
public:
    template <class Function>
    void call(const Function& function) noexcept {
        const int self = os::cached_process_id();
        if (finished_in_ == self) return;
        const bool is_first = started_in_.exchange(self) != self;
        if (is_first) {
            function();
            finished_in_ = self;
        }
        while (finished_in_ != self)
            std::this_thread::yield();
    }

private:
    std::atomic<int> started_in_{os::cached_process_id()};
    std::atomic<int> finished_in_{os::cached_process_id()};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
