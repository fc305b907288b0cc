#pragma once

// Replaces a connection whose credentials are about to expire. The old one stays in use until the new one is open.

#include <tranca/managed/detail/net/connection.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class replacement {
public:
    [[nodiscard]] bool is_due(const connection& current, clock::time_point now) const noexcept {
        return !opening_ && now >= current.replace_at;
    }

    /// `open` runs on another thread, which then raises `on_done`.
    void start(std::function<connection()> open, const std::shared_ptr<interrupt>& on_done) {
        opening_.emplace(std::move(open), on_done);
    }

    [[nodiscard]] bool is_done() const noexcept { return opening_ && opening_->is_done(); }

    /// Swaps in the new connection, or schedules a retry in one second if opening it failed. Requires is_done().
    void apply(connection& current, clock::time_point now) noexcept {
        try {
            current = opening_->take();
        } catch (const error&) {
            current.replace_at = deadline_after(milliseconds{1'000}, now);
        }
        cancel();
    }

    void cancel() noexcept { opening_.reset(); }

    /// Returns when to check is_due() or is_done() next.
    [[nodiscard]] clock::time_point next_time(const connection& current) const noexcept {
        return opening_ ? deadline_after(milliseconds{50}) : current.replace_at;
    }

private:
    std::optional<background_task<connection>> opening_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
