// Thousands of mutexes held by one process: are all renewed in time, and by how many threads and connections?

#include <chrono>

#include <fmt/format.h>

#include "process/interrupt.hpp"
#include "renewal/renewals.hpp"
#include "renewal/renewals_report.hpp"
#include "sections/section.hpp"

namespace tranca::bench {
namespace {

using namespace std::chrono_literals;

class renewal_section final : public section {
public:
    std::string_view name() const override { return "renewal"; }
    std::string_view summary() const override { return "thousands of mutexes held and renewed by one process"; }

    void run(const stage& where, section_result& found) override {
        if (interrupt::requested()) return;
        where.redis.check_alive();
        const auto setting = setting_for(where.speed);
        const std::chrono::duration<double> length = length_of(setting);
        where.status.begin(fmt::format("renewal of {} guards", setting.guards), length.count());
        where.redis.pin_server({where.machine.back()});
        renewals_result measured;
        const bool is_measured = where.measures(found, [&] {
            measured = run_renewals(setting, where.redis,
                                    {.workers = where.redis.is_private() ? cores{where.machine.front()} : cores{},
                                     .tick = [&where](double elapsed) { where.status.tick(elapsed); }});
        });
        if (!is_measured || interrupt::requested()) return;  // interrupted: too short to say anything
        found.rows.push_back(renewals_row(measured));
        found.tables = {renewals_table(measured)};
        found.claims = {renewals_claim(measured)};
    }

private:
    static renewal_load setting_for(pace speed) {
        if (speed == pace::quick) return {.guards = 2'000, .ttl = 2'400ms};
        return {.guards = 10'000, .ttl = speed == pace::full ? 12'000ms : 3'600ms};
    }
};

const enlisted<renewal_section> renewal_is_enlisted{60};

}  // namespace
}  // namespace tranca::bench
