#pragma once

// A set of objects ordered by time.
//
//     queue.set(waiter, deadline);
//     while (!queue.empty() && queue.first_time() <= now) queue.remove(queue.first());
//
// Each object allocates its map node when it is constructed. Scheduling therefore cannot fail, and the loss of a lease
// is still reported when the process is out of memory. Not thread-safe.

#include <cassert>
#include <map>
#include <utility>

#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// The base class of an object in a timer_queue. The object must be removed before it is destroyed.
template <class Time>
class timer {
public:
    timer() {
        map_type allocator{{Time{}, this}};
        spare_node_ = allocator.extract(allocator.begin());
    }
    timer(const timer&) = delete;

private:
    template <class, class>
    friend class timer_queue;
    using map_type = std::multimap<Time, timer*>;

    typename map_type::node_type spare_node_;  // Empty while the timer is in a queue.
    typename map_type::iterator position_{};
};

template <class T, class Time>
class timer_queue {
public:
    [[nodiscard]] bool empty() const noexcept { return timers_.empty(); }
    [[nodiscard]] bool contains(const timer<Time>& item) const noexcept { return item.spare_node_.empty(); }

    [[nodiscard]] Time first_time() const noexcept {
        assert(!empty());
        return timers_.begin()->first;
    }

    [[nodiscard]] T& first() const noexcept {
        assert(!empty());
        return static_cast<T&>(*timers_.begin()->second);
    }

    /// Adds the item, or changes its time.
    void set(timer<Time>& item, Time time) noexcept {
        remove(item);
        item.spare_node_.key() = time;
        item.position_ = timers_.insert(std::exchange(item.spare_node_, {}));
    }

    void remove(timer<Time>& item) noexcept {
        if (contains(item)) item.spare_node_ = timers_.extract(item.position_);
    }

private:
    typename timer<Time>::map_type timers_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
