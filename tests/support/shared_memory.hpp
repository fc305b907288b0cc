// Places an object in memory that this process shares with the children it forks afterwards.
//
//     struct counts { std::atomic<std::uint64_t> done{0}; };
//     shared_memory<counts> shared;
//     child_process worker{[&] { shared->done.fetch_add(1); }};
//
// Because a child can be killed at any instruction, use lock-free atomics for anything that is accessed concurrently.
#pragma once

#include <sys/mman.h>

#include <cerrno>
#include <new>
#include <system_error>
#include <type_traits>
#include <utility>

namespace tranca::testing {

template <typename Object>
class shared_memory {
    static_assert(std::is_trivially_destructible_v<Object>, "the shared object is never destroyed");

public:
    template <typename... Arguments>
    explicit shared_memory(Arguments&&... arguments)
        : object_{::new (map()) Object(std::forward<Arguments>(arguments)...)} {}
    ~shared_memory() { ::munmap(object_, sizeof(Object)); }
    shared_memory(const shared_memory&) = delete;
    shared_memory& operator=(const shared_memory&) = delete;

    [[nodiscard]] Object& operator*() const { return *object_; }
    [[nodiscard]] Object* operator->() const { return object_; }

private:
    static void* map() {
        void* const memory = ::mmap(nullptr, sizeof(Object), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        if (memory == MAP_FAILED) throw std::system_error{errno, std::generic_category(), "mmap"};
        return memory;
    }

    Object* object_;
};

}  // namespace tranca::testing
