#pragma once

#include <cassert>
#include <memory>
#include <utility>

#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// An intrusive queue of shared objects. They are linked through their `next_in_list` member, so adding one never
/// allocates, and an object can be in only one list at a time.
template <class T>
class shared_list {
public:
    struct iterator {
        using value_type = T;
        using difference_type = std::ptrdiff_t;

        T* item = nullptr;

        T& operator*() const noexcept { return *item; }
        iterator& operator++() noexcept { return *this = {item->next_in_list.get()}; }
        iterator operator++(int) noexcept { return {std::exchange(item, item->next_in_list.get())}; }
        bool operator==(const iterator&) const = default;
    };

    shared_list() = default;
    shared_list(shared_list&& other) noexcept { append(other); }

    /// Unlinks the items iteratively, because recursive destruction of a long list would overflow the stack.
    ~shared_list() {
        while (!empty())
            pop();
    }

    [[nodiscard]] bool empty() const noexcept { return size_ == 0; }
    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    [[nodiscard]] T& front() const noexcept {
        assert(!empty());
        return *first_;
    }
    [[nodiscard]] iterator begin() const noexcept { return {first_.get()}; }
    [[nodiscard]] iterator end() const noexcept { return {}; }

    void push(std::shared_ptr<T> item) noexcept {
        assert(item && !item->next_in_list && last_ != &item->next_in_list);
        auto* const end = &item->next_in_list;
        *std::exchange(last_, end) = std::move(item);
        ++size_;
    }

    void push_front(std::shared_ptr<T> item) noexcept {
        assert(item && !item->next_in_list && last_ != &item->next_in_list);
        if (size_++ == 0) last_ = &item->next_in_list;
        item->next_in_list = std::move(first_);
        first_ = std::move(item);
    }

    /// The list must not be empty.
    std::shared_ptr<T> pop() noexcept {
        assert(!empty());
        auto item = std::move(first_);
        item->next_in_list.swap(first_);
        if (--size_ == 0) last_ = &first_;
        return item;
    }

    // append() and prepend() leave `other` empty.
    void append(shared_list& other) noexcept {
        if (other.empty()) return;
        last_->swap(other.first_);
        last_ = std::exchange(other.last_, &other.first_);
        size_ += std::exchange(other.size_, 0);
    }

    void prepend(shared_list& other) noexcept {
        if (other.empty()) return;
        other.append(*this);
        append(other);
    }

private:
    std::shared_ptr<T> first_;
    std::shared_ptr<T>* last_ = &first_;
    std::size_t size_ = 0;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
