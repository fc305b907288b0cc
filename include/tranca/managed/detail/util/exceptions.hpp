#pragma once

// Helpers for throwing errors, and for converting other exceptions to errors.

#include <fmt/format.h>

#include <tranca/error.hpp>
#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Throws errc::invalid_argument with a formatted message.
template <class... Values>
[[noreturn]] void reject_argument(fmt::format_string<Values...> text, Values&&... values) {
    throw error(errc::invalid_argument, fmt::format(text, std::forward<Values>(values)...));
}

/// Returns a preallocated out-of-memory error, marked as in doubt. It is leaked because threads may still use it while
/// the process exits.
[[nodiscard]] inline const error& no_memory() {
    static const auto* const failure = new error(errc::no_resources, "out of memory", effect::in_doubt);
    return *failure;
}

/// Converts the exception that is being handled, for a thread or a noexcept function that cannot let it propagate.
[[nodiscard]] inline error current_error() noexcept try {
    try {
        throw;
    } catch (const error& failure) {
        return failure;
    } catch (const std::bad_alloc&) {
        return no_memory();
    } catch (const std::exception& failure) {
        return {errc::internal, failure.what(), effect::in_doubt};
    } catch (...) {
        return {errc::internal, "the exception is not derived from std::exception", effect::in_doubt};
    }
} catch (const std::bad_alloc&) {
    return no_memory();
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
