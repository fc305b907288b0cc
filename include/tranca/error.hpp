#pragma once

#include <tranca/detail/common/require_cxx17.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <system_error>

#include <tranca/detail/common/error_table.hpp>
#include <tranca/errc.hpp>

namespace tranca {
inline namespace v2 {

// The next two functions are exported so that a program and its shared libraries use the same category objects.

/// Converts an error_kind to std::error_condition, which calls this function implicitly.
[[nodiscard]] TRANCA_API inline std::error_condition make_error_condition(error_kind kind) noexcept {
    static const std::error_category& category = detail::lasting_instance<detail::kind_category>();
    return {static_cast<int>(kind), category};
}

/// Returns the category of `errc`, whose name is "tranca".
[[nodiscard]] TRANCA_API inline const std::error_category& error_category() noexcept {
    static const std::error_category& category =
        detail::lasting_instance<detail::errc_category>(make_error_condition(error_kind::temporary).category());
    return category;
}

/// Converts an errc to std::error_code, which calls this function implicitly.
[[nodiscard]] inline std::error_code make_error_code(errc code) noexcept {
    return {static_cast<int>(code), error_category()};
}

/// Tests for an error code. This also works for an error from another copy of the library, as in a plugin.
[[nodiscard]] inline bool operator==(const std::error_code& code, errc reason) noexcept {
    return code.value() == static_cast<int>(reason) && std::string_view{code.category().name()} == "tranca";
}

/// Tests for a kind of error. This also works for an error from another copy of the library.
[[nodiscard]] inline bool operator==(const std::error_code& code, error_kind kind) noexcept {
    return std::string_view{code.category().name()} == "tranca" &&
           detail::kind_of(static_cast<errc>(code.value())) == kind;
}

#ifndef __cpp_impl_three_way_comparison  // C++20 derives these from the above.
/// Negates the corresponding equality test.
[[nodiscard]] inline bool operator!=(const std::error_code& code, errc reason) noexcept { return !(code == reason); }
/// Negates the corresponding equality test.
[[nodiscard]] inline bool operator!=(const std::error_code& code, error_kind kind) noexcept { return !(code == kind); }
#endif

/// May the failed command have taken effect? A type instead of a bool, so that call sites can be read.
enum class effect { none, in_doubt };

/// The exception that everything in this library throws.
///
///     try { lock.acquire(); }
///     catch (const tranca::error& failure) { if (failure.in_doubt()) check_the_ledger(); }
///
/// Guarantees
/// - A lock that is taken is never an exception: the try_ forms return an empty guard.
/// - Each text names the operation and the key or option. None has a password or a token.
///
/// Not guaranteed
/// - That a command which failed had no effect. Ask in_doubt().
class TRANCA_API error : public std::system_error {
public:
    /// `text` says what was being done and to which key or option.
    error(errc code, const std::string& text, effect outcome = effect::none)
        : std::system_error(make_error_code(code), detail::without_code_message(code, text)),
          text_(std::make_shared<const std::string>(detail::without_code_message(code, text))),
          outcome_(outcome) {}

    /// True if the command may have taken effect although no reply was seen. No I/O.
    [[nodiscard]] bool in_doubt() const noexcept { return outcome_ == effect::in_doubt; }

    /// True whenever a retry may help: `code() == error_kind::temporary`. No I/O.
    [[nodiscard]] bool temporary() const noexcept { return code() == error_kind::temporary; }

    /// What was being done, to which key, and why it failed, without code().message(). No I/O.
    [[nodiscard]] const std::string& text() const noexcept { return *text_; }

    /// The same as `code()`, as our own enumeration. No I/O.
    [[nodiscard]] errc reason() const noexcept { return static_cast<errc>(code().value()); }

private:
    std::shared_ptr<const std::string> text_;  // shared, so that copying an exception cannot throw
    effect outcome_;
};

/// Thrown when work ran longer than the lease that protected it.
class TRANCA_API lease_lost : public error {
public:
    /// `text`: whose lease it was.
    explicit lease_lost(const std::string& text) : error(errc::lease_lost, text) {}
};

}  // namespace v2
}  // namespace tranca
