#pragma once

/// @file
/// The exceptions that tranca throws.

#include <tranca/detail/util/require_cxx17.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <system_error>

#include <tranca/errc.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

// The next two functions are exported so that a program and its shared libraries use the same category objects.

/// Converts an error_kind to std::error_condition, which calls this function implicitly.
[[nodiscard]] TRANCA_API std::error_condition make_error_condition(error_kind kind) noexcept;

/// Returns the category of `errc`, whose name is "tranca".
[[nodiscard]] TRANCA_API const std::error_category& error_category() noexcept;

/// Converts an errc to std::error_code, which calls this function implicitly.
[[nodiscard]] inline std::error_code make_error_code(errc code) noexcept {
    return {static_cast<int>(code), error_category()};
}

/// Tests for an error code. This also works for an error from another copy of the library, as in a plugin.
[[nodiscard]] inline bool operator==(const std::error_code& code, errc reason) noexcept {
    return code.value() == static_cast<int>(reason) && std::string_view{code.category().name()} == "tranca";
}

/// Tests for a kind of error. This also works for an error from another copy of the library.
[[nodiscard]] bool operator==(const std::error_code& code, error_kind kind) noexcept;

#ifndef __cpp_impl_three_way_comparison  // C++20 derives these from the above.
[[nodiscard]] inline bool operator!=(const std::error_code& code, errc reason) noexcept { return !(code == reason); }
[[nodiscard]] inline bool operator!=(const std::error_code& code, error_kind kind) noexcept { return !(code == kind); }
#endif

/// Indicates whether a failed command may have taken effect.
enum class effect {
    none,      ///< The command had no effect.
    in_doubt,  ///< The command may have run, for example because only its reply was lost.
};

/// The exception with which tranca reports failures.
///
/// @code
/// #include <iostream>
///
/// const tranca::px_lock invoices{connection, "invoices"};
/// try {
///     if (auto held = invoices.try_acquire()) do_work();
/// } catch (const tranca::error& failure) {
///     if (!failure.temporary() && failure.code() != tranca::errc::lease_lost) throw;
///     std::cerr << failure.what() << '\n';  // Try again later, if the work is safe to repeat.
/// }
/// @endcode
///
/// A busy lock is not an error, and is reported as an empty guard instead. The message names the operation and the key
/// or option. It contains no password or owner token, unless it quotes an exception of the application that does. A
/// failed command may still have taken effect, which in_doubt() indicates. Any number of threads may read an error
/// concurrently.
class TRANCA_API error : public std::system_error {
public:
    /// @param code The cause.
    /// @param text A description of the operation, including the key or option that it involved.
    /// @param outcome Whether the command may have taken effect.
    error(errc code, const std::string& text, effect outcome = effect::none);

    /// Returns whether the command may have taken effect despite the failure.
    [[nodiscard]] bool in_doubt() const noexcept { return outcome_ == effect::in_doubt; }

    /// Returns whether a retry may succeed, which does not mean that the call has had no effect. This is equivalent to
    /// `code() == error_kind::temporary`.
    [[nodiscard]] bool temporary() const noexcept { return code() == error_kind::temporary; }

    /// Returns the message without the generic description of the error code that what() appends.
    [[nodiscard]] const std::string& text() const noexcept { return *text_; }

    /// Returns the error code as an errc, for example for a switch statement.
    [[nodiscard]] errc reason() const noexcept { return static_cast<errc>(code().value()); }

private:
    std::shared_ptr<const std::string> text_;  // Shared, so that copying an exception cannot throw.
    effect outcome_;
};

/// The exception that is thrown when a lease ends before the work that it protects.
class TRANCA_API lease_lost : public error {
public:
    /// Creates an error with errc::lease_lost and the message `text`.
    explicit lease_lost(const std::string& text) : error(errc::lease_lost, text) {}
};

namespace detail {

[[nodiscard]] error with_effect(const error& failure, effect outcome);
[[nodiscard]] error with_text(const error& failure, const std::string& text);

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/impl/error.ipp>
#endif
