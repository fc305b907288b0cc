#pragma once

// What a thread keeps from one call to the next, so that it need not allocate it again. It is freed with the thread.

#include <cstddef>
#include <memory>

namespace tranca::detail {

class sleeper;

/// Memory for the frame of a coroutine. Throws std::bad_alloc.
[[nodiscard]] void* allocate_frame(std::size_t size);
void free_frame(void* frame, std::size_t size) noexcept;

/// No other caller has it until it is returned. Throws std::bad_alloc.
[[nodiscard]] std::shared_ptr<sleeper> borrow_sleeper();
void return_sleeper(std::shared_ptr<sleeper> borrowed) noexcept;

}  // namespace tranca::detail
