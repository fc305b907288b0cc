#pragma once

// hiredis allocates memory for the announced length of an array, and frees nested arrays recursively. Without limits, a
// faulty server could exhaust the heap or the stack.

#include <cstddef>

#include <tranca/detail/protocol/hiredis.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Returns the default reply factories of hiredis.
[[nodiscard]] inline const redisReplyObjectFunctions& default_reply_functions() {
    static const auto* const functions = [] {
        auto* const reader = ::redisReaderCreate();
        if (reader == nullptr) throw std::bad_alloc{};
        const auto* const of_reader = reader->fn;
        ::redisReaderFree(reader);
        return of_reader;
    }();
    return *functions;
}

/// Creates an array as hiredis does, or returns null if the array is too long or too deeply nested. `Count` is a
/// template parameter because the type differs between versions of hiredis.
template <class Count>
void* make_limited_array(const redisReadTask* task, Count elements) {
    constexpr std::size_t max_elements = std::size_t{1} << 24U;
    constexpr int max_depth = 32;
    int depth = 0;
    for (const auto* outer = task->parent; outer != nullptr; outer = outer->parent)
        ++depth;
    // In a legitimate reply, only arrays in the outer five levels are long, the deepest being the entries of an XREAD
    // in a commit. Deeper arrays get a lower limit, because freeing an array takes time for each announced element,
    // even if no element has arrived.
    const auto limit = depth < 5 ? max_elements : max_elements / 16;
    const bool is_allowed = depth < max_depth && static_cast<std::size_t>(elements) <= limit;
    return is_allowed ? default_reply_functions().createArray(task, elements) : nullptr;
}

/// Returns factories for redisReader::fn that make the reader fail with REDIS_ERR_OOM on an array beyond the limits of
/// make_limited_array().
[[nodiscard]] inline redisReplyObjectFunctions* limited_reply_functions() {
    static auto limited = [] {
        auto functions = default_reply_functions();
        functions.createArray = &make_limited_array;
        return functions;
    }();
    return &limited;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
