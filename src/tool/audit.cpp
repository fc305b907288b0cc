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

#include <tranca/mutex.hpp>
#include <tranca/semaphore.hpp>
#include <tranca/shared_mutex.hpp>

#include "lookup.hpp"
#include "text.hpp"

namespace tranca::tool {

namespace {

// The answer to one question about a server, and what it means for the operator.
struct offer {
    nlohmann::ordered_json value = "unknown";
    std::string note{};
};

struct server_report {
    std::string url;
    std::vector<std::pair<std::string, offer>> offers{};
};

struct audit_report {
    offer locks{};  // how many are held
    std::vector<server_report> servers{};
    std::vector<std::string> problems{};
};

offer check_notices(const endpoint& server) try {
    check_notifications(server);
    return {"notices"};
} catch (const error& failure) {
    if (failure.reason() == errc::no_permission)
        return {"polling", "for notices the account needs &tranca:* +@pubsub +@scripting"};
    if (is_unsupported(failure))
        return {"polling", "notifications need SUBSCRIBE and PUBLISH on the channels tranca:*"};
    return {.note = failure.what()};
}

offer check_wait(const endpoint& server) try {
    client{server}.command("WAIT", 0, 1);
    return {"yes"};
} catch (const error& failure) {
    if (failure.reason() == errc::no_permission) return {"no", "for the option `replicas` the ACL user needs +wait"};
    if (is_unsupported(failure)) return {"no", "leave out the option `replicas`"};
    return {.note = failure.what()};
}

// The fields of INFO. A server or a proxy may lack any of them, or the command.
class server_info {
public:
    explicit server_info(const endpoint& server) {
        try {
            text_ = client{server}.command("INFO").text();
        } catch (const error& failure) {
            reason_ = failure.reason() == errc::no_permission ? "the account needs +info" : "INFO does not work here";
        }
    }

    [[nodiscard]] offer eviction() const {
        const auto policy = field("maxmemory_policy");
        if (policy.empty()) return {.note = reason_ + "; make sure that maxmemory-policy is noeviction"};
        return {escape(policy)};
    }

    [[nodiscard]] offer connections_left() const {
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
    std::string reason_ = "INFO does not tell";  // why a field is missing
};

// One unused name for each master, because each node of a Cluster has its own accounts.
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
            check_server(server, name == mutex_names.end() ? offer{} : check_fences(name->second));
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
                add_problem(escape(lock.name) + " never expires: if its holder has crashed, it stays taken");
    } catch (const error& failure) {
        if (!is_unsupported(failure)) throw;
        redis_.command("EXISTS", mutex_prefix_ + "a");  // throws if nothing at all works
        report_.locks.note = "without SCAN, locks that never expire are not found";
    }

    [[nodiscard]] std::vector<endpoint> masters() const {
        if (redis_.where().servers != endpoint::deployment::cluster) return {redis_.server()};
        std::vector<endpoint> servers;
        for (const auto& address : cluster_masters(redis_))
            servers.push_back(redis_.where().at(address));
        return servers;
    }

    [[nodiscard]] std::optional<error> failure_of_mutex(const std::string& name, fencing fences) const try {
        static_cast<void>(mutex{redis_, name, {.prefix = mutex_prefix_, .fencing = fences}}.try_acquire());
        return std::nullopt;
    } catch (const error& failure) {
        return failure;
    }

    offer check_fences(const std::string& name) {
        const auto failure = failure_of_mutex(name, fencing::on);
        if (!failure) return {"yes"};
        const bool works_without = !failure_of_mutex(name, fencing::off);
        if (works_without && failure->reason() == errc::server)
            return {"no", "a mutex needs streams for them; use --no-fence, or fencing::off"};
        add_problem(failure->what());
        if (works_without && failure->reason() == errc::no_permission) return {"no", "the account needs +xadd"};
        return {};
    }

    void check_server(const endpoint& server, offer fences) {
        const server_info info{server};
        const auto eviction = info.eviction();
        if (eviction.value != "noeviction" && eviction.value != offer{}.value)
            add_problem(fmt::format("maxmemory-policy is {}: {} may remove locks that are held; use noeviction",
                                    eviction.value.get<std::string>(), server.printable()));
        report_.servers.push_back({server.printable(),
                                   {{"waiting", check_notices(server)},
                                    {"fences", std::move(fences)},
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

void add_offer(nlohmann::ordered_json& object, const std::string& topic, const offer& answer) {
    object[topic] = answer.value;
    if (!answer.note.empty()) object[topic + "_note"] = escape_message(answer.note);
}

void print_json(const audit_report& report) {
    nlohmann::ordered_json root;
    for (const auto& server : report.servers) {
        nlohmann::ordered_json entry{{"url", escape_message(server.url)}};
        for (const auto& [topic, answer] : server.offers)
            add_offer(entry, topic, answer);
        root["servers"].push_back(std::move(entry));
    }
    add_offer(root, "locks_held", report.locks);
    root["problems"] = report.problems;
    std::cout << root.dump(2) << '\n';
}

// For example "waiting: polling (for notices the account needs ...)".
void print_offer(std::string topic, const offer& answer) {
    std::ranges::replace(topic, '_', ' ');
    std::cout << topic << ": " << (answer.value.is_string() ? answer.value.get<std::string>() : answer.value.dump());
    std::cout << (answer.note.empty() ? "" : " (" + escape_message(answer.note) + ")") << '\n';
}

void print_text(const audit_report& report) {
    for (const auto& server : report.servers) {
        std::cout << escape_message(server.url) << '\n';
        for (const auto& [topic, answer] : server.offers)
            print_offer("    " + topic, answer);
    }
    print_offer("locks held", report.locks);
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
