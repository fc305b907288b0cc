#include "verify/faults/environment.hpp"

#include <csignal>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <stdexcept>

#include "support/deadline.hpp"

namespace tranca::faults_test {

using namespace std::chrono_literals;
using testing::redis_server;
using testing::tcp_proxy;

namespace {

std::vector<std::string> acl_user_arguments() {
    const std::string name = test_environment::acl_user;
    return {"--user", name, "on", ">" + name, "~*", "+@all"};
}

}  // namespace

test_environment::test_environment(const environment_settings& settings, std::uint64_t seed)
    : settings_{settings}, random_{seed}, log_{directory_ / "nemesis.history"} {
    start_servers();
    auto& load = settings_.load;
    load.resource = directory_ / "register.sock";
    resource_.emplace(load.resource, directory_ / "register.history", settings.checks);
    begun_ = now();
    clients_.resize(settings.clients);
    history_files_.resize(settings.clients);
    for (std::size_t number = 0; number < settings.clients; ++number)
        start_client(number);
    if (clients_.empty()) return;  // in a control, a stall must not mask the deliberate violation
    watcher_ = std::jthread{[this](const std::stop_token& stop) { record_stalls(stop); }};
}

void test_environment::start_servers() {
    auto& urls = settings_.load.urls;
    // The ACL user is defined on the command line so that it survives a restart.
    auto user = acl_user_arguments();
    switch (settings_.kind) {
    case deployment::separate:
        if (settings_.on_disk) user.insert(user.end(), {"--appendonly", "yes", "--appendfsync", "always"});
        for (std::size_t i = 0; i < settings_.servers; ++i) {
            redis_server::options options{.arguments = user};
            if (settings_.like_production) options.password = server_password;
            servers_.push_back(std::make_unique<redis_server>(options));
            proxies_.push_back(std::make_unique<tcp_proxy>(servers_.back()->tcp()));
            if (settings_.latency > 0ms) proxies_.back()->delay_requests(settings_.latency);
            urls.push_back(proxies_.back()->url());
        }
        break;
    case deployment::replica_pair:
        urls = {pair_.emplace().url()};
        add_acl_user(pair_->master());
        add_acl_user(pair_->replica());
        break;
    case deployment::sentinel: start_sentinels(); break;
    case deployment::cluster: start_cluster();
    }
    for (auto& url : urls)
        url.insert(url.find("//") + 2, std::string{acl_user} + ":" + acl_user + "@");
}

void test_environment::start_sentinels() {
    testing::sentinel_set_options options{.through_proxies = true};
    if (settings_.like_production)
        options = {.server_password = server_password, .sentinel_password = sentinel_password, .like_production = true};
    auto url = sentinels_.emplace(options).url();
    if (settings_.has_service) {
        service_.emplace(testing::address::tcp(sentinels_->sentinel_port(testing::sentinel_set::size - 1)));
        url = "redis-sentinel://" + service_->where().text() + '/' + std::string{testing::sentinel_set::name};
    }
    if (settings_.like_production) url += "?sentinel_password=" + options.sentinel_password;
    settings_.load.urls = {url};
    for (auto* const each : all_servers())
        add_acl_user(*each);
}

void test_environment::start_cluster() {
    testing::redis_server_options options;
    if (settings_.like_production)
        options = {
            .arguments = {"--masterauth", server_password}, .password = server_password, .has_config_file = true};
    settings_.load.urls = {cluster_.emplace(60s, nullptr, options).url()};
    for (std::size_t i = 0; i < settings_.spare_nodes; ++i)
        servers_.push_back(cluster_->start_node());
    for (auto* const each : all_servers())
        add_acl_user(*each);
}

void test_environment::add_acl_user(redis_server& target) const {
    auto command = acl_user_arguments();
    command.front() = "SETUSER";
    command.insert(command.begin(), "ACL");
    target.checked_command(command);
    if (settings_.like_production) target.checked_command({"CONFIG", "REWRITE"});
}

test_environment::~test_environment() {
    for (auto& client : clients_)
        client.sigkill();
}

milliseconds test_environment::between(milliseconds min, milliseconds max) {
    return min + milliseconds{below(static_cast<std::size_t>((max - min).count()) + 1)};
}

std::vector<std::string> test_environment::shuffled(std::vector<std::string> names) {
    std::ranges::shuffle(names, random_);
    return names;
}

std::vector<redis_server*> test_environment::all_servers() {
    if (pair_) return {&pair_->master(), &pair_->replica()};
    std::vector<redis_server*> result;
    for (std::size_t i = 0; sentinels_ && i < testing::sentinel_set::size; ++i)
        result.push_back(&sentinels_->server(i));
    for (std::size_t i = 0; cluster_ && i < testing::cluster_set::size; ++i)
        result.push_back(&cluster_->server(i));
    for (const auto& each : servers_)
        result.push_back(each.get());
    return result;
}

std::vector<redis_server*> test_environment::masters() {
    if (pair_) return {pair_->master().running() ? &pair_->master() : &pair_->replica()};
    if (sentinels_) return {&sentinels_->master()};
    auto result = all_servers();
    const auto is_no_master = [](redis_server* node) {
        return !node->running() || node->raw().info("role") != "master";
    };
    if (cluster_) std::erase_if(result, is_no_master);
    return result;
}

redis_server& test_environment::server() {
    const auto candidates = masters();
    return *candidates[below(candidates.size())];
}

tcp_proxy& test_environment::proxy() {
    if (sentinels_) return sentinels_->proxy_at(sentinels_->master_port());
    return pair_ ? pair_->proxy() : *proxies_.at(below(proxies_.size()));
}

workload_settings test_environment::next_client_settings(std::size_t number) {
    auto load = settings_.load;
    load.file = directory_ / ("client-" + std::to_string(started_++) + ".history");
    load.seed = random_();
    load.client = static_cast<std::int64_t>(number);
    return load;
}

void test_environment::start_client(std::size_t number) {
    const auto load = next_client_settings(number);
    history_files_[number] = load.file;
    const auto program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "tranca_faults_worker";
    clients_[number] =
        testing::process::start({program, settings_to_line(load)}, {.output = directory_ / "clients.log"});
}

// Settles for any client in the end, because wait_for_recovery() reports a lock that nobody gets.
std::size_t test_environment::wait_for_holder() {
    for (const testing::deadline limit{3s}; !limit.expired(); std::this_thread::sleep_for(1ms)) {
        for (std::size_t number = 0; number < clients_.size(); ++number) {
            const auto last = last_record(history_files_[number]);
            if (!last || last->phase != phase::ok) continue;
            if (last->operation == op::acquire || last->operation == op::check) return number;
        }
    }
    return any_client();
}

void test_environment::inject_while_held(const std::string& fault) {
    const auto holder = wait_for_holder();
    if (fault == "kill_client") kill_client(holder);
    else if (fault == "stop_client") stop_client(holder, settings_.load.ttl * 3 / 2);
    else inject(fault);
}

// The checkers accept any number of errors, so they would not notice a client that a fault has broken for good.
std::optional<pid_t> test_environment::wait_for_recovery(instant since) {
    const auto is_new_grant = [since](const record& entry) {
        return entry.operation == op::acquire && entry.phase == phase::ok && entry.time > since;
    };
    for (std::size_t number = 0; number < clients_.size(); ++number) {
        auto& client = clients_[number];
        const testing::deadline limit{30s};
        while (std::ranges::none_of(read_history(history_files_[number]), is_new_grant)) {
            if (!client.running() || limit.expired()) return client.pid();
            std::this_thread::sleep_for(100ms);
        }
    }
    return std::nullopt;
}

void test_environment::kill_client(std::size_t number) {
    log_.write({.attempt = "kill", .target = clients_[number].pid()});
    const testing::exit_status killed{.by_signal = true, .code = SIGKILL};
    const auto status = clients_[number].sigkill();
    if (status != killed) throw_client_failure(clients_[number], status);  // It had already ended.
    start_client(number);
}

void test_environment::stop_client(std::size_t number, milliseconds time) {
    auto& victim = clients_[number];
    log_.write({.attempt = "stop", .target = victim.pid()});
    victim.freeze();
    std::this_thread::sleep_for(time);
    victim.resume();
    log_.write({.attempt = "continue", .target = victim.pid()});
}

void test_environment::record_failover(instant since) const {
    log_.write({.time = since, .attempt = "failover", .value = now() - since});
}

// Records the periods in which this thread got no CPU, so that the checkers can allow for a busy machine.
void test_environment::record_stalls(const std::stop_token& stop) const {
    for (auto before = now(); !stop.stop_requested();) {
        std::this_thread::sleep_for(1ms);
        const auto later = now();
        if (later - before > 20 * per_ms) log_.write({.time = before, .attempt = "stall", .value = later - before});
        before = later;
    }
}

void test_environment::stop_all_clients() {
    for (auto& client : clients_)
        client.signal(SIGTERM);
    const testing::exit_status by_the_signal{.by_signal = true, .code = SIGTERM};  // no signal handler yet
    for (auto& client : clients_) {
        const auto status = client.wait(15s);
        if (status && (status->ok() || *status == by_the_signal)) continue;
        throw_client_failure(client, status);
    }
}

void test_environment::throw_client_failure(const testing::process& client,
                                            std::optional<testing::exit_status> status) const {
    std::ostringstream text;
    text << "client " << client.pid() << " did not exit cleanly: ";
    if (status) text << *status;
    else text << "still running";
    text << '\n' << std::ifstream{directory_ / "clients.log"}.rdbuf();
    throw std::runtime_error{text.str()};
}

// Deletes the lists of worker::commit() after reading them, because they would count as leftovers.
void test_environment::record_applied_commits() {
    for (auto* const master : masters()) {
        auto raw = master->raw();
        for (const auto& key : raw.keys("commits:*")) {
            const auto list = raw.checked_command({"LRANGE", key, "0", "-1"});
            for (const auto& id : list.items)
                log_.write({.operation = op::applied, .attempt = id.text});
            raw.del(key);
        }
    }
}

// Helper keys, such as fencing token streams and queues, may remain until they expire, but locks may not.
std::vector<std::string> test_environment::leftovers() {
    std::vector<std::string> result;
    for (auto* const master : masters()) {
        auto raw = master->raw();
        for (const auto& key : raw.keys()) {
            const auto ttl = raw.pttl(key);
            const bool is_lock = key.starts_with("lock:") && key.find(":{") == std::string::npos;
            if (ttl == -1) result.push_back(key + " without a TTL");
            if (ttl >= 0 && is_lock) result.push_back(key + " for " + std::to_string(ttl) + " ms more");
        }
    }
    return result;
}

history test_environment::end() {
    stop_all_clients();
    watcher_ = {};
    record_applied_commits();
    std::vector<std::string> keys;
    const auto limit = std::min<milliseconds>(settings_.load.ttl, 1s) + 1s;
    const bool is_clean = testing::eventually(limit, [&] { return (keys = leftovers()).empty(); });
    for (const auto& key : keys)
        if (!is_clean) log_.write({.operation = op::leftover, .why = key});
    resource_.reset();
    return read_histories(directory_.path());
}

}  // namespace tranca::faults_test
