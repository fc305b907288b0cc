#include <tranca/managed/events.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <iterator>
#include <numeric>
#include <utility>

#include <fmt/format.h>

#include <tranca/managed/detail/protocol/key.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

using namespace std::chrono_literals;
using std::chrono::nanoseconds;
using float_seconds = std::chrono::duration<double>;

// discovery_failed must be the last kind: a later one would not be counted.
constexpr auto kind_count = static_cast<std::size_t>(event::kind::discovery_failed) + 1;

// The upper bounds of the histogram buckets. Dashboards depend on them, so existing bounds must not change.
constexpr std::array<nanoseconds, 18> bounds{100us, 250us, 500us, 1ms, 2500us, 5ms, 10ms, 25ms, 50ms,
                                             100ms, 250ms, 500ms, 1s,  2500ms, 5s,  10s,  30s,  60s};

}  // namespace

namespace detail {

// A lock-free histogram of durations, with one bucket per bound and an overflow bucket.
class histogram {
public:
    using counts = std::array<std::uint64_t, bounds.size() + 1>;

    void add(nanoseconds time) noexcept {
        time = std::max(time, 0ns);
        const auto bucket = std::ranges::lower_bound(bounds, time) - bounds.begin();
        counts_[static_cast<std::size_t>(bucket)].fetch_add(1, std::memory_order_relaxed);
        sum_.fetch_add(float_seconds{time}.count(), std::memory_order_relaxed);
    }

    [[nodiscard]] double seconds() const noexcept { return sum_; }

    // Returns the number of samples at or below each bound, followed by the total.
    [[nodiscard]] counts cumulative() const noexcept {
        counts all{};
        std::ranges::copy(counts_, all.begin());
        std::partial_sum(all.begin(), all.end(), all.begin());
        return all;
    }

private:
    std::array<std::atomic<std::uint64_t>, bounds.size() + 1> counts_{};
    std::atomic<double> sum_{0};
};

// The acquisition times of the locks that are currently held. The table is lock-free, because fork() could leave a
// mutex locked in the child.
class hold_table {
public:
    void add(clock::time_point since) noexcept {
        for (std::size_t i = 0; i < slots_.size(); ++i)
            if (slot_of(since, i).load() == since || replace(slot_of(since, i), {}, since)) return;
    }

    // Tolerates a missing entry, because a lock may be reported as lost first and as released later.
    void remove(clock::time_point since) noexcept {
        for (std::size_t i = 0; i < slots_.size(); ++i)
            if (replace(slot_of(since, i), since, {})) return;
    }

    [[nodiscard]] std::uint64_t size() const noexcept {
        const auto is_used = [](const slot& each) { return each.load() != clock::time_point{}; };
        return static_cast<std::uint64_t>(std::ranges::count_if(slots_, is_used));
    }

    [[nodiscard]] clock::time_point oldest() const noexcept {
        auto oldest = clock::time_point::max();
        for (const auto& each : slots_)
            if (const auto since = each.load(); since != clock::time_point{}) oldest = std::min(oldest, since);
        return oldest;
    }

private:
    using slot = std::atomic<clock::time_point>;

    [[nodiscard]] slot& slot_of(clock::time_point since, std::size_t offset) noexcept {
        return slots_[(static_cast<std::size_t>(since.time_since_epoch().count()) + offset) % slots_.size()];
    }

    [[nodiscard]] static bool replace(slot& where, clock::time_point old, clock::time_point value) noexcept {
        return where.load() == old && where.compare_exchange_strong(old, value);
    }

    std::array<slot, 4'096> slots_{};
};

}  // namespace detail

namespace {

using detail::histogram;

// Avoids isalnum(), which depends on the locale. Colons are rejected because Prometheus reserves them for recording
// rules.
void require_metric_name(std::string_view prefix) {
    constexpr std::string_view allowed = "0123456789_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    if (prefix.empty() || prefix.find_first_of("0123456789") == 0 || prefix.find_first_not_of(allowed) != prefix.npos)
        detail::reject_argument(
            "the metric prefix must consist of letters, digits and _, and must not start with a digit: \"{}\"", prefix);
}

void append_sample(std::string& page, std::string_view name, std::string_view group, const std::string& label,
                   auto value) {
    const auto labels = fmt::format("{}{}{}", group, group.empty() || label.empty() ? "" : ",", label);
    fmt::format_to(std::back_inserter(page), "{}{} {}\n", name, labels.empty() ? "" : "{" + labels + "}", value);
}

void append_histogram(std::string& page, const std::string& name, std::string_view group, const histogram& times) {
    const auto counts = times.cumulative();
    for (std::size_t i = 0; i < bounds.size(); ++i)
        append_sample(page, name + "_bucket", group, fmt::format("le=\"{}\"", float_seconds{bounds[i]}.count()),
                      counts[i]);
    append_sample(page, name + "_bucket", group, "le=\"+Inf\"", counts.back());
    append_sample(page, name + "_sum", group, "", times.seconds());
    append_sample(page, name + "_count", group, "", counts.back());  // Must equal the +Inf bucket.
}

}  // namespace

struct counters::group {
    explicit group(std::string label) : labels(std::move(label)) {}

    void on(const event& reported) noexcept {
        using enum event::kind;
        ++counts[static_cast<std::size_t>(reported.type)];
        if (reported.type == acquired) {
            wait.add(reported.elapsed);
            holds.add(reported.since);
        }
        if (reported.type == released) hold.add(reported.elapsed);
        constexpr std::array hold_ending_events{released, release_expired, release_taken, release_unknown, lease_lost};
        if (std::ranges::count(hold_ending_events, reported.type) > 0) holds.remove(reported.since);
    }

    [[nodiscard]] std::uint64_t count(event::kind type) const noexcept {
        return counts[static_cast<std::size_t>(type)];
    }

    [[nodiscard]] std::uint64_t waiting() const noexcept {
        using enum event::kind;
        const auto ended = count(acquired) + count(busy) + count(failed) + count(in_doubt);
        return std::max(count(asked), ended) - ended;
    }

    [[nodiscard]] nanoseconds longest_hold() const noexcept {
        const auto oldest = holds.oldest();
        return oldest == clock::time_point::max() ? 0ns : clock::now() - oldest;
    }

    const std::string labels;  // In the Prometheus text format.
    std::array<std::atomic<std::uint64_t>, kind_count> counts{};
    histogram wait;
    histogram hold;
    detail::hold_table holds;
};

counters::counters(std::vector<std::string> groups) : names_(std::move(groups)) {
    for (const auto& name : names_) {
        if (name.find_first_of("\"\\\n") != std::string::npos || name == "other" ||
            std::ranges::count(names_, name) > 1)
            throw error(errc::invalid_argument,
                        "metric group names must be unique, must not be \"other\", and must not contain quotes, "
                        "backslashes or newlines");
        groups_.push_back(std::make_shared<group>(fmt::format("group=\"{}\"", name)));
    }
    groups_.push_back(std::make_shared<group>(names_.empty() ? "" : "group=\"other\""));
}

void counters::operator()(const event& reported) const noexcept {
    if (static_cast<std::size_t>(reported.type) >= kind_count) return;
    const auto is_prefix = [&](const std::string& name) { return reported.key.starts_with(name); };
    const auto index = std::ranges::find_if(names_, is_prefix) - names_.begin();
    groups_[static_cast<std::size_t>(index)]->on(reported);
}

std::uint64_t counters::sum(const auto& number) const noexcept {
    std::uint64_t all = 0;
    for (const auto& each : groups_)
        all += std::invoke(number, *each);
    return all;
}

std::uint64_t counters::count(event::kind type) const noexcept {
    if (static_cast<std::size_t>(type) >= kind_count) return 0;
    return sum([&](const group& metrics) { return metrics.count(type); });
}

std::uint64_t counters::waiting() const noexcept { return sum(&group::waiting); }

std::uint64_t counters::held() const noexcept {
    return sum([](const group& each) { return each.holds.size(); });
}

nanoseconds counters::longest_hold() const noexcept {
    nanoseconds longest{0};
    for (const auto& each : groups_)
        longest = std::max(longest, each->longest_hold());
    return longest;
}

std::string counters::prometheus(std::string_view prefix) const {
    require_metric_name(prefix);
    std::string page;
    const auto family = [&](std::string_view name, std::string_view type, std::string_view help, const auto& append) {
        const auto full_name = fmt::format("{}_{}", prefix, name);
        fmt::format_to(std::back_inserter(page), "# HELP {0} {2}\n# TYPE {0} {1}\n", full_name, type, help);
        for (const auto& each : groups_)
            append(full_name, *each);
    };
    family("events_total", "counter", "Number of lock events, by kind.", [&](const auto& name, const group& each) {
        for (std::size_t i = 0; i < kind_count; ++i) {
            const auto type = static_cast<event::kind>(i);
            if (to_string(type) == "unknown") continue;  // The numbering has a gap.
            append_sample(page, name, each.labels, fmt::format("kind=\"{}\"", to_string(type)), each.count(type));
        }
    });
    family("waiting", "gauge", "Number of callers waiting for a lock.",
           [&](const auto& name, const group& each) { append_sample(page, name, each.labels, "", each.waiting()); });
    family("held", "gauge", "Number of locks currently held.",
           [&](const auto& name, const group& each) { append_sample(page, name, each.labels, "", each.holds.size()); });
    family("longest_hold_seconds", "gauge", "Age of the oldest lock currently held.",
           [&](const auto& name, const group& each) {
               append_sample(page, name, each.labels, "", float_seconds{each.longest_hold()}.count());
           });
    family("wait_seconds", "histogram", "Time spent waiting for locks that were acquired.",
           [&](const auto& name, const group& each) { append_histogram(page, name, each.labels, each.wait); });
    family("hold_seconds", "histogram", "Time from acquiring a lock to releasing it.",
           [&](const auto& name, const group& each) { append_histogram(page, name, each.labels, each.hold); });
    return page;
}

}  // namespace tranca::inline TRANCA_ABI::managed
