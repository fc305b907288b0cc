#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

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

#include <tranca/events.hpp>

namespace tranca::inline v2 {

namespace detail {

class opentelemetry_instruments final {
public:
    opentelemetry_instruments() {
        using opentelemetry::metrics::ObserverResult;
        events_ = meter_->CreateUInt64Counter("tranca.events", "What happened to locks, by kind.");
        wait_ = meter_->CreateDoubleHistogram("tranca.wait", "How long callers waited until they got the lock.", "s");
        hold_ = meter_->CreateDoubleHistogram("tranca.hold", "How long released locks had been held.", "s");
        waiting_ = meter_->CreateInt64ObservableGauge("tranca.waiting", "How many callers wait for a lock.");
        held_ = meter_->CreateInt64ObservableGauge("tranca.held", "How many locks are held.");
        longest_ =
            meter_->CreateDoubleObservableGauge("tranca.longest_hold", "How long the oldest has been held.", "s");
        waiting_->AddCallback(
            [](ObserverResult to, void* self) { observe<std::int64_t>(to, numbers_of(self).waiting()); }, this);
        held_->AddCallback([](ObserverResult to, void* self) { observe<std::int64_t>(to, numbers_of(self).held()); },
                           this);
        longest_->AddCallback(
            [](ObserverResult to, void* self) { observe<double>(to, seconds(numbers_of(self).longest_hold())); }, this);
    }

    opentelemetry_instruments(const opentelemetry_instruments&) = delete;
    opentelemetry_instruments& operator=(const opentelemetry_instruments&) = delete;

    /// Thread-safe.
    void on(const event& happening) noexcept {
        using enum event::kind;
        numbers_(happening);
        events_->Add(1, {{"kind", view(to_string(happening.type))}});
        switch (happening.type) {
        case acquired: wait_->Record(seconds(happening.elapsed), opentelemetry::context::Context{}); [[fallthrough]];
        case busy: return add_span("tranca.acquire", happening, true);
        case failed:
        case in_doubt: return add_span("tranca.acquire", happening, false);
        case released:
            hold_->Record(seconds(happening.elapsed), opentelemetry::context::Context{});
            return add_span("tranca.hold", happening, true);
        case release_expired:
        case release_taken:
        case release_unknown: return add_span("tranca.hold", happening, false);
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

    [[nodiscard]] static const counters& numbers_of(void* self) {
        return static_cast<opentelemetry_instruments*>(self)->numbers_;
    }

    template <typename T>
    static void observe(const opentelemetry::metrics::ObserverResult& to, auto value) {
        opentelemetry::nostd::get<shared<opentelemetry::metrics::ObserverResultT<T>>>(to)->Observe(
            static_cast<T>(value));
    }

    // A span that ends now.
    void add_span(std::string_view name, const event& happening, bool is_good) noexcept {
        opentelemetry::trace::StartSpanOptions options;
        options.start_steady_time = opentelemetry::common::SteadyTimestamp{clock::now() - happening.elapsed};
        options.start_system_time =
            opentelemetry::common::SystemTimestamp{std::chrono::system_clock::now() - happening.elapsed};
        const auto span = tracer_->StartSpan(
            view(name), {{"tranca.key", view(happening.key)}, {"tranca.result", view(to_string(happening.type))}},
            options);
        if (!is_good) span->SetStatus(opentelemetry::trace::StatusCode::kError, view(happening.detail));
        span->End();
    }

    counters numbers_;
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

/// Reports the events of a client to OpenTelemetry. Needs opentelemetry-cpp 1.9 or newer; no other header of tranca
/// does.
///
///     tranca::client redis{url, {.on_event = tranca::report_to_opentelemetry()}};
///
/// It uses the global providers that are set at this call.
///
/// Metrics: the counter tranca.events (attribute `kind`), the histograms tranca.wait and tranca.hold in seconds, the
/// gauges tranca.waiting, tranca.held and tranca.longest_hold. Spans, with the attribute `tranca.key`: tranca.acquire,
/// a child of the caller's span, and tranca.hold, from the acquisition to the release. What failed has the status
/// "error".
///
/// Guarantees
/// - It does no I/O of its own. The SDK's processors run inside it: use batching ones.
///
/// Not guaranteed
/// - A span for a hold that is never released, such as one of a process that crashed.
/// - A parent for the spans of tranca::async: they are made on the client's I/O thread.
[[nodiscard]] inline std::function<void(const event&)> report_to_opentelemetry() {
    return std::bind_front(&detail::opentelemetry_instruments::on,
                           std::make_shared<detail::opentelemetry_instruments>());
}

}  // namespace tranca::inline v2
