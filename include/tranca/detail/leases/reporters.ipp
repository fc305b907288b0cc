#pragma once

#include <tranca/detail/leases/reporters.hpp>

#include <utility>

#include <tranca/detail/leases/random_token.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

inline void report_event(const holder_store& store, event reported) noexcept {
    try {
        const auto reason = without_tokens(reported.detail);  // The application's own client may quote a command.
        reported.detail = reason;
        store.client().on_event(reported);
    } catch (...) {
        // A handler must not change the result of the operation.
    }
}

TRANCA_INLINE void hold_reporter::on_loss(const holder_store& store, std::string_view reason) noexcept {
    if (!since_ || is_lost_) return;
    is_lost_ = true;
    report_event(store, {event::kind::lease_lost, store.key, reason, clock::now() - *since_, *since_});
}

TRANCA_INLINE void hold_reporter::on_release(const holder_store& store, release_result result,
                                             std::string_view reason) noexcept {
    if (!since_) return;
    const auto since = *std::exchange(since_, std::nullopt);
    auto type = event::kind::release_unknown;
    if (result == release_result::released) type = event::kind::released;
    if (result == release_result::expired) type = event::kind::release_expired;
    if (result == release_result::taken) type = event::kind::release_taken;
    report_event(store, {type, store.key, reason, clock::now() - since, since});
}

TRANCA_INLINE acquire_reporter::acquire_reporter(const holder_store& store) noexcept : store_(store) {
    report_event(store_, {event::kind::asked, store_.key});
}

TRANCA_INLINE acquire_reporter::~acquire_reporter() {
    if (!has_outcome_) finish(event::kind::failed, "an exception other than tranca::error");
}

TRANCA_INLINE hold_reporter acquire_reporter::on_acquired() noexcept {
    const auto since = clock::now();
    finish(event::kind::acquired, {}, since);
    return hold_reporter{since};
}

TRANCA_INLINE void acquire_reporter::on_busy() noexcept { finish(event::kind::busy, {}); }

TRANCA_INLINE void acquire_reporter::on_failure(const error& failure) noexcept {
    finish(failure.in_doubt() ? event::kind::in_doubt : event::kind::failed, failure.what());
}

TRANCA_INLINE void acquire_reporter::finish(event::kind outcome, std::string_view reason,
                                            clock::time_point since) noexcept {
    has_outcome_ = true;
    report_event(store_, {outcome, store_.key, reason, clock::now() - start_, since});
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
