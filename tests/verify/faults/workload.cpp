#include "verify/faults/workload.hpp"

#include <algorithm>
#include <stdexcept>

#include <tranca/tranca.hpp>

#include "verify/faults/fields.hpp"
#include "verify/faults/history.hpp"

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;

void each_field(workload_settings& settings, const auto& use) {
    use("kind", settings.kind);
    use("urls", settings.urls);
    use("file", settings.file);
    use("resource", settings.resource);
    use("seed", settings.seed);
    use("client", settings.client);
    use("threads", settings.threads);
    use("max_connections", settings.max_connections);
    use("locks", settings.locks);
    use("ttl", settings.ttl);
    use("wait", settings.wait);
    use("hold", settings.hold);
    use("limit", settings.limit);
    use("pace", settings.pace);
    use("bug", settings.bug);
    use("command_timeout", settings.command_timeout);
    use("check_every", settings.check_every);
}

std::string with_options(const std::string& url, const workload_settings& settings) {
    const auto timeout = std::to_string(settings.command_timeout.count()) + "ms";
    auto result =
        url + (url.find('?') == url.npos ? '?' : '&') + "command_timeout=" + timeout + "&connect_timeout=" + timeout;
    result += "&max_connections=" + std::to_string(settings.max_connections);
    if (settings.check_every > 0ms) result += "&check_every=" + std::to_string(settings.check_every.count()) + "ms";
    return result;
}

quorum quorum_of(const workload_settings& settings) {
    std::vector<std::string> urls;
    for (const auto& url : settings.urls)
        urls.push_back(with_options(url, settings));
    return quorum{urls};
}

// Returns one or two of three names that begin with `name`, in random order.
std::vector<std::string> some_names(const std::string& name, std::mt19937_64& random) {
    std::vector<std::string> names{name + ".a", name + ".b", name + ".c"};
    std::ranges::shuffle(names, random);
    names.resize(1 + random() % 2);
    return names;
}

}  // namespace

std::string settings_to_line(workload_settings settings) {
    std::ostringstream line;
    each_field(settings, [&](const char* name, const auto& value) { write_field(line, name, value); });
    return line.str();
}

workload_settings settings_from_line(const std::string& line) {
    workload_settings settings;
    read_fields(line, [&](const auto& use) { each_field(settings, use); });
    return settings;
}

workload::workload(const workload_settings& settings)
    : settings_{settings}, redis_{with_options(settings.urls.front(), settings)} {
    if (settings.kind.ends_with("redlock")) masters_ = quorum_of(settings);
}

turn workload::next(std::mt19937_64& random, std::size_t thread) const {
    std::string kind = settings_.kind;
    std::string name = "thing";
    if (kind == "mixed") {
        kind = mixed_kinds.at(thread % mixed_kinds.size());
        name = kind + mixed_tags.at(thread / mixed_kinds.size());
    } else if (kind == "mixed_redlock") {
        kind = mixed_redlock_kinds.at(std::min(thread, mixed_redlock_kinds.size() - 1));
        name = kind + std::to_string(thread);
    }
    if (settings_.locks > 1) name += std::to_string(random() % settings_.locks);
    if (settings_.pace == pace::brief) name += std::to_string(now() / (25 * per_ms));
    const bool reads = kind == "read_write" && random() % 3 != 0;
    if (reads) {
        const read_write_lock lock{redis_, name, {settings_.ttl}};
        return {
            .names = {name}, .lock = std::make_shared<read_lock>(lock.read()), .ttl = settings_.ttl, .shared = true};
    }
    const auto names = kind == "multi_lock" ? some_names(name, random) : std::vector{name};
    auto result = make_turn(kind, names, settings_.ttl, settings_.limit);
    result.is_renewed = kind.starts_with("renewed");
    result.commits = kind == "committed";
    return result;
}

turn workload::make_turn(const std::string& kind, const std::vector<std::string>& names, milliseconds ttl,
                         std::int64_t limit) const {
    const auto& name = names.front();
    const auto turn_on = [&]<class Lock>(const Lock& lock) {
        return turn{
            .names = names, .lock = std::make_shared<Lock>(lock), .ttl = ttl, .is_permit = kind.ends_with("semaphore")};
    };
    if (kind == "naive") return turn_on(naive_lock{redis_, name});
    if (kind == "px" || kind == "renewed" || kind == "committed") return turn_on(px_lock{redis_, name, {ttl}});
    if (kind == "fenced") return turn_on(fenced_lock{redis_, name, {ttl}});
    if (kind == "fifo") return turn_on(fifo_lock{redis_, name, {ttl}});
    if (kind == "read_write") return turn_on(read_write_lock{redis_, name, {ttl}}.write());
    if (kind == "multi_lock") return turn_on(multi_lock{redis_, names, {ttl}});
    if (kind == "redlock" || kind == "renewed_redlock") return turn_on(redlock{*masters_, name, {ttl}});
    if (kind == "fenced_redlock") return turn_on(redlock{*masters_, name, {ttl}}.fenced());
    if (kind == "atomic_semaphore") return turn_on(atomic_semaphore{redis_, name, limit, {ttl}});
    if (kind == "guarded_semaphore") return turn_on(guarded_semaphore{redis_, name, limit, {ttl}, {300ms}});
    if (kind != "clock_semaphore") throw std::runtime_error{"unknown kind of lock: " + kind};
    const auto slow_clock = [lag = 5min * settings_.client] { return std::chrono::system_clock::now() - lag; };
    return turn_on(clock_semaphore{redis_, name, limit, {.ttl = ttl, .now = slow_clock}});
}

}  // namespace tranca::faults_test
