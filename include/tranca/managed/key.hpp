#pragma once

/// @file
/// The Redis key of a managed lock.

#include <tranca/managed/detail/config.hpp>

#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>

#include <tranca/arguments.hpp>

namespace tranca::inline TRANCA_ABI::managed {

/// A binary-safe Redis key. It does not convert implicitly to or from a string, so that it cannot be confused with an
/// owner token. Any number of threads may read a key concurrently.
///
/// @code
/// const tranca::managed::key name{"lock:invoices"};
/// redis.command("PTTL", name);
/// @endcode
class TRANCA_API key {
public:
    /// The maximum length of a key in bytes. Redis allows more, but a longer lock name is almost certainly a mistake.
    static constexpr std::size_t max_size = std::size_t{1} << 20;

    /// Creates a key that consists of exactly these bytes.
    /// @throws error with errc::invalid_argument if `bytes` is empty or longer than max_size.
    explicit key(std::string bytes);

    /// Returns the key as it is stored in Redis.
    [[nodiscard]] std::string_view bytes() const noexcept { return bytes_; }

    /// Lets a key be an argument of a command.
    template <std::same_as<tranca::detail::argument> Argument>
    operator Argument() const {
        return bytes_;
    }

    /// Formats the key for messages, with unprintable bytes escaped and a length of at most 100 characters.
    [[nodiscard]] std::string printable() const;

    friend bool operator==(const key&, const key&) = default;

private:
    std::string bytes_;
};

}  // namespace tranca::inline TRANCA_ABI::managed
