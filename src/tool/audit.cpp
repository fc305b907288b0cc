#include "commands.hpp"

#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <iostream>
#include <map>
#include <optional>
#include <string_view>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <tranca/managed/mutex.hpp>
#include <tranca/managed/semaphore.hpp>
#include <tranca/managed/shared_mutex.hpp>

#include "lookup.hpp"
#include "text.hpp"

namespace tranca::tool {

namespace {

// The result of one check, with an optional explanation for the operator.
struct finding {
    nlohmann::ordered_json value = "unknown";
    std::string note{};
};

struct server_report {
    std::string url;
    std::vector<std::pair<std::string, finding>> findings{};
};

struct audit_report {
    finding locks{};  // The number of held locks.
    std::vector<server_report> servers{};
    std::vector<std::string> problems{};
};

finding check_pubsub(const endpoint& server) try {
    check_notifications(server);
    return {"notices"};
} catch (const error& failure) {
    if (failure.reason() == errc::no_permission)
        return {"polling", "for Pub/Sub notifications, the ACL user needs &tranca:* +@pubsub +@scripting"};
    if (is_unsupported(failure))
        return {"polling", "notifications need SUBSCRIBE and PUBLISH on the channels tranca:*"};
    return {.note = failure.what()};
}

finding check_wait(const endpoint& server) try {
    client{server}.command("WAIT", 0, 1);
    return {"yes"};
} catch (const error& failure) {
    if (failure.reason() == errc::no_permission) return {"no", "for the `replicas` option, the ACL user needs +wait"};
    if (is_unsupported(failure)) return {"no", "the `replicas` option cannot be used"};
    return {.note = failure.what()};
}

// Reads the fields of INFO. A managed server or a proxy may omit any of them, or not support the command at all.
class server_info {
public:
    explicit server_info(const endpoint& server) {
        try {
            text_ = client{server}.command("INFO").text();
        } catch (const error& failure) {
            reason_ = failure.reason() == errc::no_permission ? "the ACL user needs +info" : "INFO is not available";
        }
    }

    [[nodiscard]] finding eviction() const {
        const auto policy = field("maxmemory_policy");
        if (policy.empty()) return {.note = reason_ + "; make sure that maxmemory-policy is noeviction"};
        return {escape(policy)};
    }

    [[nodiscard]] finding connections_left() const {
        const auto limit = number("maxclients");
        const auto in_use = number("connected_clients");
        if (!limit || !in_use) return {.note = reason_};
        return {*limit - *in_use, fmt::format("of {}; each client needs two", *limit)};
    }

private:
    [[nodiscard]] std::string_view field(std::string_view name) const {
        const auto start = text_.find(fmt::format("\n{}:", name));
        if (start == text_.npos) return {};
        const auto rest = std::string_view{text_}.substr(start + name.size() + 2);
        return rest.substr(0, rest.find_first_of("\r\n"));
    }

    [[nodiscard]] std::optional<std::int64_t> number(std::string_view name) const {
        const auto digits = field(name);
        std::int64_t value = 0;
        if (std::from_chars(digits.data(), digits.data() + digits.size(), value).ec != std::errc{}) return std::nullopt;
        return value;
    }

    std::string text_;
    std::string reason_ = "not reported by INFO";  // Shown when a field is missing.
};

// Returns an unused lock name for each master. Every master is probed because Cluster nodes do not share their ACLs.
std::map<endpoint::address, std::string> probe_names(const client& redis, const std::string& prefix,
                                                     std::string_view kind) {
    const int candidates = redis.where().servers == endpoint::deployment::cluster ? 5'000 : 1;
    std::map<endpoint::address, std::string> names;
    for (int i = 0; i < candidates; ++i) {
        const auto name = fmt::format("tranca-audit-{}-{}-{}", kind, ::getpid(), i);
        const auto master = redis.server(prefix + name);
        names.try_emplace({.host = master.host, .port = master.port}, name);
    }
    return names;
}

class auditor {
public:
    auditor(client& redis, const report_options& options) : redis_(redis), options_(options) {}

    audit_report run() {
        check_locks();
        const auto servers = masters();
        const auto mutex_names = probe_names(redis_, mutex_prefix_, "mutex");
        for (const auto& server : servers) {
            const auto name = servers.size() == 1 ? mutex_names.begin() : mutex_names.find({server.host, server.port});
            check_server(server, name == mutex_names.end() ? finding{} : check_fencing(name->second));
        }
        check_other_primitives();
        return std::move(report_);
    }

private:
    void add_problem(std::string_view text) { report_.problems.push_back(escape_message(text)); }

    void check_locks() try {
        const auto locks = matching_locks(redis_, options_);
        report_.locks = {locks.size()};
        for (const auto& lock : locks)
            if (lock.never_expires())
                add_problem(escape(lock.name) + " never expires: it stays locked forever if its holder crashes");
    } catch (const error& failure) {
        if (!is_unsupported(failure)) throw;
        redis_.command("EXISTS", mutex_prefix_ + "a");  // Throws if the cause is an outage rather than a missing SCAN.
        report_.locks.note = "cannot search for locks without a TTL, because SCAN is not available";
    }

    [[nodiscard]] std::vector<endpoint> masters() const {
        if (redis_.where().servers != endpoint::deployment::cluster) return {redis_.server()};
        std::vector<endpoint> servers;
        for (const auto& address : cluster_masters(redis_))
            servers.push_back(redis_.where().at(address));
        return servers;
    }

    [[nodiscard]] std::optional<error> probe_mutex(const std::string& name, fencing mode) const try {
        static_cast<void>(mutex{redis_, name, {.prefix = mutex_prefix_, .fencing = mode}}.try_acquire());
        return std::nullopt;
    } catch (const error& failure) {
        return failure;
    }

    finding check_fencing(const std::string& name) {
        const auto failure = probe_mutex(name, fencing::on);
        if (!failure) return {"yes"};
        const bool works_without_fencing = !probe_mutex(name, fencing::off);
        if (works_without_fencing && failure->reason() == errc::server)
            return {"no", "the fencing tokens of a mutex require Redis streams; use --no-fence or fencing::off"};
        add_problem(failure->what());
        if (works_without_fencing && failure->reason() == errc::no_permission)
            return {"no", "the ACL user needs +xadd"};
        return {};
    }

    void check_server(const endpoint& server, finding fencing_support) {
        const server_info info{server};
        const auto eviction = info.eviction();
        if (eviction.value != "noeviction" && eviction.value != finding{}.value)
            add_problem(fmt::format("maxmemory-policy is {}: {} may evict locks that are held; use noeviction",
                                    eviction.value.get<std::string>(), server.printable()));
        report_.servers.push_back({server.printable(),
                                   {{"waiting", check_pubsub(server)},
                                    {"fences", std::move(fencing_support)},
                                    {"WAIT", check_wait(server)},
                                    {"eviction", eviction},
                                    {"connections_left", info.connections_left()}}});
    }

    void check_other_primitives() try {
        for (const auto& [master, name] : probe_names(redis_, semaphore_prefix_, "semaphore"))
            static_cast<void>(semaphore{redis_, name, 1, {.prefix = semaphore_prefix_}}.try_acquire());
        for (const auto& [master, name] : probe_names(redis_, mutex_prefix_, "shared"))
            static_cast<void>(shared_mutex{redis_, name, {.prefix = mutex_prefix_}}.try_acquire());
    } catch (const error& failure) {
        add_problem(failure.what());
    }

    client& redis_;
    const report_options& options_;
    const std::string mutex_prefix_ = options_.prefix.empty() ? mutex_options{}.prefix : options_.prefix;
    const std::string semaphore_prefix_ = options_.prefix.empty() ? semaphore_options{}.prefix : options_.prefix;
    audit_report report_;
};

void add_finding(nlohmann::ordered_json& object, const std::string& topic, const finding& result) {
    object[topic] = result.value;
    if (!result.note.empty()) object[topic + "_note"] = escape_message(result.note);
}

void print_json(const audit_report& report) {
    nlohmann::ordered_json root;
    for (const auto& server : report.servers) {
        nlohmann::ordered_json entry{{"url", escape_message(server.url)}};
        for (const auto& [topic, result] : server.findings)
            add_finding(entry, topic, result);
        root["servers"].push_back(std::move(entry));
    }
    add_finding(root, "locks_held", report.locks);
    root["problems"] = report.problems;
    std::cout << root.dump(2) << '\n';
}

// Prints a line such as "eviction: unknown (the ACL user needs +info; ...)".
void print_finding(std::string topic, const finding& result) {
    std::ranges::replace(topic, '_', ' ');
    std::cout << topic << ": " << (result.value.is_string() ? result.value.get<std::string>() : result.value.dump());
    std::cout << (result.note.empty() ? "" : " (" + escape_message(result.note) + ")") << '\n';
}

void print_text(const audit_report& report) {
    for (const auto& server : report.servers) {
        std::cout << escape_message(server.url) << '\n';
        for (const auto& [topic, result] : server.findings)
            print_finding("    " + topic, result);
    }
    print_finding("locks held", report.locks);
    for (const auto& problem : report.problems)
        std::cout << "problem: " << problem << '\n';
}

}  // namespace

int audit(client& redis, const report_options& options) {
    const auto report = auditor{redis, options}.run();
    if (options.is_json) print_json(report);
    else print_text(report);
    return report.problems.empty() ? success : found_problems;
}

}  // namespace tranca::tool
