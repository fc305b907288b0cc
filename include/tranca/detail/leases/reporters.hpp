#pragma once

// Turns what happens to a lock into the events of connection::on_event(). No caller may hold a mutex.

#include <optional>
#include <string_view>

#include <tranca/detail/leases/holder_store.hpp>
#include <tranca/event.hpp>
#include <tranca/release_result.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Reports at most one loss and then one release. Without a start time, it reports nothing.
class hold_reporter {
public:
    hold_reporter() noexcept = default;
    explicit hold_reporter(clock::time_point since) noexcept : since_(since) {}

    /// Returns whether the release is still to be reported.
    [[nodiscard]] bool is_active() const noexcept { return since_.has_value(); }

    void on_loss(const holder_store& store, std::string_view reason) noexcept;
    void on_release(const holder_store& store, release_result result, std::string_view reason = {}) noexcept;

private:
    std::optional<clock::time_point> since_;
    bool is_lost_ = false;
};

/// Reports `asked` when it is created, and then exactly one outcome.
class acquire_reporter {
public:
    explicit acquire_reporter(const holder_store& store) noexcept;
    acquire_reporter(const acquire_reporter&) = delete;

    /// Reports a failure if there is no outcome yet, as after std::bad_alloc.
    ~acquire_reporter();

    [[nodiscard]] hold_reporter on_acquired() noexcept;
    void on_busy() noexcept;
    void on_failure(const error& failure) noexcept;

private:
    void finish(event::kind outcome, std::string_view reason, clock::time_point since = {}) noexcept;

    const holder_store& store_;
    const clock::time_point start_ = clock::now();
    bool has_outcome_ = false;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/leases/reporters.ipp>
#endif
