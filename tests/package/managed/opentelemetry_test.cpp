// Tests the spans and metrics that the OpenTelemetry SDK receives for the library's events.
#include <gmock/gmock.h>
#include <opentelemetry/exporters/memory/in_memory_metric_data.h>
#include <opentelemetry/exporters/memory/in_memory_metric_exporter_factory.h>
#include <opentelemetry/exporters/memory/in_memory_span_data.h>
#include <opentelemetry/exporters/memory/in_memory_span_exporter_factory.h>
#include <opentelemetry/sdk/metrics/export/periodic_exporting_metric_reader_factory.h>
#include <opentelemetry/sdk/metrics/meter_provider.h>
#include <opentelemetry/sdk/trace/simple_processor_factory.h>
#include <opentelemetry/sdk/trace/tracer_provider_factory.h>
#include <opentelemetry/trace/scope.h>

#include <tranca/managed/opentelemetry.hpp>

namespace tranca::testing {
namespace {

using namespace managed;
using namespace std::chrono_literals;
using ::testing::ElementsAre;

namespace memory = opentelemetry::exporter::memory;
namespace sdk = opentelemetry::sdk;
using opentelemetry::trace::Provider;

class OpenTelemetry : public ::testing::Test {
protected:
    OpenTelemetry() {
        std::shared_ptr<opentelemetry::trace::TracerProvider> tracers = sdk::trace::TracerProviderFactory::Create(
            sdk::trace::SimpleSpanProcessorFactory::Create(memory::InMemorySpanExporterFactory::Create(spans)));
        Provider::SetTracerProvider(tracers);
        sdk::metrics::PeriodicExportingMetricReaderOptions reader_options;
        reader_options.export_interval_millis = 3'600s;
        meters->AddMetricReader(sdk::metrics::PeriodicExportingMetricReaderFactory::Create(
            memory::InMemoryMetricExporterFactory::Create(metrics), reader_options));
        opentelemetry::metrics::Provider::SetMeterProvider(
            std::shared_ptr<opentelemetry::metrics::MeterProvider>{meters});
    }

    template <class Point>
    [[nodiscard]] Point point(const std::string& metric) {
        const auto& all = metrics->Get("tranca", metric);
        return all.empty() ? Point{} : opentelemetry::nostd::get<Point>(all.begin()->second);
    }

    std::shared_ptr<memory::InMemorySpanData> spans;
    std::shared_ptr<memory::SimpleAggregateInMemoryMetricData> metrics =
        std::make_shared<memory::SimpleAggregateInMemoryMetricData>();
    std::shared_ptr<sdk::metrics::MeterProvider> meters = std::make_shared<sdk::metrics::MeterProvider>();
};

TEST_F(OpenTelemetry, ReceivesASpanForEachAcquireAndEachHold) {
    using enum event::kind;
    const auto report = report_to_opentelemetry();
    const auto request = Provider::GetTracerProvider()->GetTracer("test")->StartSpan("request");
    {
        const opentelemetry::trace::Scope current{request};
        for (const auto what : {asked, acquired, released, renewed, lease_lost, release_expired, busy, failed})
            report({.type = what, .key = "lock:invoices", .detail = "why", .elapsed = 3s});
    }
    std::vector<std::string> names;
    for (const auto& each : spans->GetSpans()) {
        const bool is_good = each->GetStatus() == opentelemetry::trace::StatusCode::kUnset;
        names.push_back(std::string{each->GetName()} + (is_good ? "" : " !"));
        EXPECT_NEAR(std::chrono::duration<double>(each->GetDuration()).count(), 3, 0.5);
        EXPECT_EQ(each->GetParentSpanId(), request->GetContext().span_id());
        EXPECT_EQ(opentelemetry::nostd::get<std::string>(each->GetAttributes().at("tranca.key")), "lock:invoices");
    }
    EXPECT_THAT(names,
                ElementsAre("tranca.acquire", "tranca.hold", "tranca.hold !", "tranca.acquire", "tranca.acquire !"));
}

TEST_F(OpenTelemetry, ReceivesCountersHistogramsAndGauges) {
    using enum event::kind;
    auto report = report_to_opentelemetry();
    report({.type = asked, .key = "k"});
    report({.type = asked, .key = "k"});
    report({.type = acquired, .key = "k", .elapsed = 2s, .since = clock::now() - 1h});
    ASSERT_TRUE(meters->ForceFlush());
    EXPECT_EQ(opentelemetry::nostd::get<double>(point<sdk::metrics::HistogramPointData>("tranca.wait").sum_), 2);
    EXPECT_EQ(metrics->Get("tranca", "tranca.events").size(), 2U);
    using gauge = sdk::metrics::LastValuePointData;
    EXPECT_EQ(opentelemetry::nostd::get<std::int64_t>(point<gauge>("tranca.waiting").value_), 1);
    EXPECT_EQ(opentelemetry::nostd::get<std::int64_t>(point<gauge>("tranca.held").value_), 1);
    EXPECT_GE(opentelemetry::nostd::get<double>(point<gauge>("tranca.longest_hold").value_), 3600);
    report = nullptr;
    EXPECT_TRUE(meters->ForceFlush());  // must not call back into the destroyed instruments
}

}  // namespace
}  // namespace tranca::testing
