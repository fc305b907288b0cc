#include "verify/faults/workload.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include <tranca/tranca.hpp>

#ifdef TRANCA_TEST_MANAGED
#include "verify/faults/managed/extension.hpp"
#endif

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;

class core_guard final : public held_lock {
public:
    explicit core_guard(guard held) : held_{std::move(held)} {}

    bool is_valid() const override { return static_cast<bool>(held_); }
    clock::time_point safe_until() const override { return held_.safe_until(); }
    std::uint64_t fence(const std::string& /*name*/) const override { return held_.fence().value_or(0); }
    bool extend() override { return held_.extend(); }
    release_result release() override { return held_.release(); }
    void abandon() override { held_.abandon(); }

private:
    guard held_;
};

// All threads of a client share its connection, and so wait in its local queues.
class core_workload final : public workload {
public:
    explicit core_workload(const workload_settings& settings)
        : settings_{settings}, redis_{with_timeouts(settings.urls.front(), settings)} {}

    turn next(std::mt19937_64& random, std::int64_t /*thread*/) const override {
        if (settings_.kind != "multi_lock") return make_turn(settings_.ttl, settings_.limit);
        const auto names = some_names("thing", random);
        auto result = turn_on(multi_lock{redis_, names, {settings_.ttl}}, settings_.ttl);
        result.names = names;
        return result;
    }

    turn exclusive_turn(const lease_terms& lease) const override { return make_turn(lease.ttl, 1); }
    void command(const arguments& name_and_arguments) const override { redis_.command(name_and_arguments); }

private:
    static turn turn_on(const auto& lock, milliseconds ttl, std::int64_t permits = 0) {
        const auto acquire = [lock](milliseconds wait, bool /*is_async*/, const std::stop_token& stop) -> any_guard {
            auto held = lock.try_acquire_for(wait, stop);
            if (held.empty()) return nullptr;
            return std::make_unique<core_guard>(std::move(held));
        };
        return {.names = {"thing"}, .acquire = acquire, .permits = permits, .lease = {.ttl = ttl, .renew_every = 0ms}};
    }

    turn make_turn(milliseconds ttl, std::int64_t limit) const {
        const auto& kind = settings_.kind;
        if (kind == "naive") return turn_on(naive_lock{redis_, "thing"}, ttl);
        if (kind == "px") return turn_on(px_lock{redis_, "thing", {ttl}}, ttl);
        if (kind == "fenced") return turn_on(fenced_lock{redis_, "thing", {ttl}}, ttl);
        if (kind == "atomic_semaphore") return turn_on(atomic_semaphore{redis_, "thing", limit, {ttl}}, ttl, 1);
        if (kind == "guarded_semaphore")
            return turn_on(guarded_semaphore{redis_, "thing", limit, {ttl}, {300ms}}, ttl, 1);
        if (kind != "clock_semaphore") throw std::runtime_error{"unknown kind of lock: " + kind};
        const auto slow_clock = [lag = 5min * settings_.client] { return std::chrono::system_clock::now() - lag; };
        return turn_on(clock_semaphore{redis_, "thing", limit, {.ttl = ttl, .now = slow_clock}}, ttl, 1);
    }

    workload_settings settings_;
    connection redis_;
};

}  // namespace

std::unique_ptr<workload> make_workload(const workload_settings& settings) {
#ifdef TRANCA_TEST_MANAGED
    if (is_managed_kind(settings.kind)) return make_managed_workload(settings);
#endif
    return std::make_unique<core_workload>(settings);
}

std::string with_timeouts(const std::string& url, const workload_settings& settings) {
    const auto timeout = std::to_string(settings.command_timeout.count()) + "ms";
    return url + "?command_timeout=" + timeout + "&connect_timeout=" + timeout;
}

std::vector<std::string> some_names(const std::string& name, std::mt19937_64& random) {
    std::vector<std::string> names{name + ".a", name + ".b", name + ".c"};
    std::ranges::shuffle(names, random);
    names.resize(1 + random() % 2);
    return names;
}

}  // namespace tranca::faults_test
