#pragma once

#include <tranca/error.hpp>

#include <tranca/detail/util/error_table.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE std::error_condition make_error_condition(error_kind kind) noexcept {
    static const std::error_category& category = detail::immortal_instance<detail::kind_category>();
    return {static_cast<int>(kind), category};
}

TRANCA_INLINE const std::error_category& error_category() noexcept {
    static const std::error_category& category =
        detail::immortal_instance<detail::errc_category>(make_error_condition(error_kind::temporary).category());
    return category;
}

TRANCA_INLINE bool operator==(const std::error_code& code, error_kind kind) noexcept {
    return std::string_view{code.category().name()} == "tranca" &&
           detail::kind_of(static_cast<errc>(code.value())) == kind;
}

TRANCA_INLINE error::error(errc code, const std::string& text, effect outcome)
    : std::system_error(make_error_code(code), detail::without_code_message(code, text)),
      text_(std::make_shared<const std::string>(detail::without_code_message(code, text))),
      outcome_(outcome) {}

TRANCA_INLINE error detail::with_effect(const error& failure, effect outcome) {
    return {failure.reason(), failure.text(), outcome};
}

TRANCA_INLINE error detail::with_text(const error& failure, const std::string& text) {
    return {failure.reason(), text, failure.in_doubt() ? effect::in_doubt : effect::none};
}

}  // namespace TRANCA_ABI
}  // namespace tranca
