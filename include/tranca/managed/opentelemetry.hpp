#pragma once

/// @file
/// Reports lock events to OpenTelemetry. This is the only header that needs opentelemetry-cpp, version 1.9 or later.

#include <tranca/managed/detail/config.hpp>

#include <functional>
#include <memory>
#include <string_view>

#include <opentelemetry/metrics/async_instruments.h>
#include <opentelemetry/metrics/meter.h>
#include <opentelemetry/metrics/observer_result.h>
#include <opentelemetry/metrics/provider.h>
#include <opentelemetry/trace/provider.h>
#include <opentelemetry/trace/span_startoptions.h>
#include <opentelemetry/trace/tracer.h>

#include <tranca/managed/events.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace detail {

class opentelemetry_instruments final {
public:
    opentelemetry_instruments() {
        using opentelemetry::metrics::ObserverResult;
        events_ = meter_->CreateUInt64Counter("tranca.events", "Number of lock events, by kind.");
        wait_ = meter_->CreateDoubleHistogram("tranca.wait", "Time spent waiting for locks that were acquired.", "s");
        hold_ = meter_->CreateDoubleHistogram("tranca.hold", "Time from acquiring a lock to releasing it.", "s");
        waiting_ = meter_->CreateInt64ObservableGauge("tranca.waiting", "Number of callers waiting for a lock.");
        held_ = meter_->CreateInt64ObservableGauge("tranca.held", "Number of locks currently held.");
        longest_ =
            meter_->CreateDoubleObservableGauge("tranca.longest_hold", "Age of the oldest lock currently held.", "s");
        waiting_->AddCallback(
            [](ObserverResult to, void* self) { observe<std::int64_t>(to, counters_of(self).waiting()); }, this);
        held_->AddCallback([](ObserverResult to, void* self) { observe<std::int64_t>(to, counters_of(self).held()); },
                           this);
        longest_->AddCallback(
            [](ObserverResult to, void* self) { observe<double>(to, seconds(counters_of(self).longest_hold())); },
            this);
    }

    opentelemetry_instruments(const opentelemetry_instruments&) = delete;
    opentelemetry_instruments& operator=(const opentelemetry_instruments&) = delete;

    /// Records the metrics and the span for an event. This function is thread-safe.
    void on(const event& reported) noexcept {
        using enum event::kind;
        counters_(reported);
        events_->Add(1, {{"kind", view(to_string(reported.type))}});
        switch (reported.type) {
        case acquired: wait_->Record(seconds(reported.elapsed), opentelemetry::context::Context{}); [[fallthrough]];
        case busy: return add_span("tranca.acquire", reported, true);
        case failed:
        case in_doubt: return add_span("tranca.acquire", reported, false);
        case released:
            hold_->Record(seconds(reported.elapsed), opentelemetry::context::Context{});
            return add_span("tranca.hold", reported, true);
        case release_expired:
        case release_taken:
        case release_unknown: return add_span("tranca.hold", reported, false);
        default: return;
        }
    }

private:
    template <typename T>
    using shared = opentelemetry::nostd::shared_ptr<T>;
    template <typename T>
    using unique = opentelemetry::nostd::unique_ptr<T>;

    [[nodiscard]] static opentelemetry::nostd::string_view view(std::string_view text) {
        return {text.data(), text.size()};
    }

    [[nodiscard]] static double seconds(std::chrono::nanoseconds time) {
        return std::chrono::duration<double>{time}.count();
    }

    [[nodiscard]] static const counters& counters_of(void* self) {
        return static_cast<opentelemetry_instruments*>(self)->counters_;
    }

    template <typename T>
    static void observe(const opentelemetry::metrics::ObserverResult& to, auto value) {
        opentelemetry::nostd::get<shared<opentelemetry::metrics::ObserverResultT<T>>>(to)->Observe(
            static_cast<T>(value));
    }

    // Events are reported when an operation ends, so the start of the span is backdated.
    void add_span(std::string_view name, const event& reported, bool succeeded) noexcept {
        opentelemetry::trace::StartSpanOptions options;
        options.start_steady_time = opentelemetry::common::SteadyTimestamp{clock::now() - reported.elapsed};
        options.start_system_time =
            opentelemetry::common::SystemTimestamp{std::chrono::system_clock::now() - reported.elapsed};
        const auto span = tracer_->StartSpan(
            view(name), {{"tranca.key", view(reported.key)}, {"tranca.result", view(to_string(reported.type))}},
            options);
        if (!succeeded) span->SetStatus(opentelemetry::trace::StatusCode::kError, view(reported.detail));
        span->End();
    }

    counters counters_;
    const shared<opentelemetry::trace::Tracer> tracer_ =
        opentelemetry::trace::Provider::GetTracerProvider()->GetTracer("tranca");
    const shared<opentelemetry::metrics::Meter> meter_ =
        opentelemetry::metrics::Provider::GetMeterProvider()->GetMeter("tranca");
    unique<opentelemetry::metrics::Counter<std::uint64_t>> events_;
    unique<opentelemetry::metrics::Histogram<double>> wait_;
    unique<opentelemetry::metrics::Histogram<double>> hold_;
    shared<opentelemetry::metrics::ObservableInstrument> waiting_;
    shared<opentelemetry::metrics::ObservableInstrument> held_;
    shared<opentelemetry::metrics::ObservableInstrument> longest_;
};

}  // namespace detail

/// Creates a thread-safe event handler that reports metrics and spans to OpenTelemetry.
///
/// <!-- compile-only: needs opentelemetry-cpp -->
/// @code
/// #include <tranca/managed/opentelemetry.hpp>
///
/// tranca::managed::client monitored{url, {.on_event = tranca::managed::report_to_opentelemetry()}};
/// @endcode
///
/// The handler uses the global providers that are installed at the time of this call. It performs no I/O itself, but
/// the SDK's processors run inside it, so use batching processors.
///
/// The metrics are the counter `tranca.events` with the attribute `kind`, the histograms `tranca.wait` and
/// `tranca.hold` in seconds, and the gauges `tranca.waiting`, `tranca.held` and `tranca.longest_hold`.
///
/// The spans are `tranca.acquire`, which is a child of the caller's span, and `tranca.hold`, which lasts from the
/// acquisition to the release. Both have the attributes `tranca.key` and `tranca.result`, and an error status if the
/// operation failed. A lock that is never released has no hold span. The spans of asynchronous operations have no
/// parent, because they are created on a library thread.
///
/// @return a handler for client_options::on_event.
[[nodiscard]] inline std::function<void(const event&)> report_to_opentelemetry() {
    return std::bind_front(&detail::opentelemetry_instruments::on,
                           std::make_shared<detail::opentelemetry_instruments>());
}

}  // namespace tranca::inline TRANCA_ABI::managed
