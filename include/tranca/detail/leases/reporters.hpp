#pragma once

// Turns what happens to a lock into the events of connection::on_event(). The application's handler may call
// back into the library, so these functions must be called without any of its mutexes.

#include <optional>
#include <string_view>
#include <utility>

#include <tranca/detail/leases/holder_store.hpp>
#include <tranca/detail/leases/random_token.hpp>
#include <tranca/event.hpp>
#include <tranca/release_result.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

inline void report_event(const holder_store& store, event reported) noexcept {
    try {
        // An error from the application's own client may quote a command, including its owner token.
        const auto reason = without_tokens(reported.detail);
        reported.detail = reason;
        store.client().on_event(reported);
    } catch (...) {
        // A handler must not change the result of the operation.
    }
}

/// Reports the events of one hold: at most one loss, and then one release. A default-constructed reporter, which a
/// guard has if there is no event handler, reports nothing.
class hold_reporter {
public:
    hold_reporter() noexcept = default;
    explicit hold_reporter(clock::time_point since) noexcept : since_(since) {}

    /// Returns whether the release is still to be reported.
    [[nodiscard]] bool is_active() const noexcept { return since_.has_value(); }

    void on_loss(const holder_store& store, std::string_view reason) noexcept {
        if (!since_ || is_lost_) return;
        is_lost_ = true;
        report_event(store, {event::kind::lease_lost, store.key, reason, clock::now() - *since_, *since_});
    }

    void on_release(const holder_store& store, release_result result, std::string_view reason = {}) noexcept {
        if (!since_) return;
        const auto since = *std::exchange(since_, std::nullopt);
        auto type = event::kind::release_unknown;
        if (result == release_result::released) type = event::kind::released;
        if (result == release_result::expired) type = event::kind::release_expired;
        if (result == release_result::taken) type = event::kind::release_taken;
        report_event(store, {type, store.key, reason, clock::now() - since, since});
    }

private:
    std::optional<clock::time_point> since_;
    bool is_lost_ = false;
};

/// Reports `asked` when it is created, and then exactly one outcome.
class acquire_reporter {
public:
    explicit acquire_reporter(const holder_store& store) noexcept : store_(store) {
        report_event(store_, {event::kind::asked, store_.key});
    }

    acquire_reporter(const acquire_reporter&) = delete;

    /// Reports a failure if there is no outcome yet, as after std::bad_alloc.
    ~acquire_reporter() {
        if (!has_outcome_) finish(event::kind::failed, "an exception other than tranca::error");
    }

    [[nodiscard]] hold_reporter on_acquired() noexcept {
        const auto since = clock::now();
        finish(event::kind::acquired, {}, since);
        return hold_reporter{since};
    }

    void on_busy() noexcept { finish(event::kind::busy, {}); }

    void on_failure(const error& failure) noexcept {
        finish(failure.in_doubt() ? event::kind::in_doubt : event::kind::failed, failure.what());
    }

private:
    void finish(event::kind outcome, std::string_view reason, clock::time_point since = {}) noexcept {
        has_outcome_ = true;
        report_event(store_, {outcome, store_.key, reason, clock::now() - start_, since});
    }

    const holder_store& store_;
    const clock::time_point start_ = clock::now();
    bool has_outcome_ = false;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
