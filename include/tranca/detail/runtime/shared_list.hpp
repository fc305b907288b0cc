#pragma once

#include <memory>

namespace tranca::detail {

/// A queue of shared objects, linked through their member `next_in_list`, so that adding one cannot fail. Each can be
/// in one list.
template <class T>
class shared_list {
public:
    shared_list() = default;
    shared_list(const shared_list&) = delete;

    [[nodiscard]] bool empty() const noexcept { return !first_; }
    [[nodiscard]] const T& front() const noexcept { return *first_; }
    [[nodiscard]] bool contains(const T& item) const noexcept {
        return item.next_in_list || last_ == &item.next_in_list;
    }

    void push(std::shared_ptr<T> item) noexcept {
        auto* const end = &item->next_in_list;
        *last_ = std::move(item);
        last_ = end;
    }

    /// Null if it is empty.
    [[nodiscard]] std::shared_ptr<T> pop() noexcept {
        auto item = std::move(first_);
        if (item) first_ = std::move(item->next_in_list);
        if (!first_) last_ = &first_;
        return item;
    }

private:
    std::shared_ptr<T> first_;
    std::shared_ptr<T>* last_ = &first_;
};

}  // namespace tranca::detail
