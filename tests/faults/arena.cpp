#include "faults/arena.hpp"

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

arena::arena(const arena_settings& settings, std::uint64_t seed)
    : settings_{settings}, random_{seed}, log_{home_ / "nemesis.jsonl"} {
    auto& load = settings_.load;
    if (settings.has_replica) load.urls = {pair_.emplace().url()};
    std::vector<std::string> arguments;
    if (settings.on_disk) arguments = {"--appendonly", "yes", "--appendfsync", "always"};
    for (std::size_t i = 0; !pair_ && i < settings.servers; ++i) {
        servers_.push_back(std::make_unique<redis_server>(redis_server::options{.arguments = arguments}));
        proxies_.push_back(std::make_unique<tcp_proxy>(servers_.back()->tcp()));
        load.urls.push_back(proxies_.back()->url());
    }
    load.resource = home_ / "register.sock";
    resource_.emplace(load.resource, home_ / "register.jsonl", settings.checks);
    begun_ = now();
    clients_.resize(settings.clients);
    for (std::size_t number = 0; number < settings.clients; ++number)
        start_client(number);
    watcher_ = std::jthread{[this](const std::stop_token& stop) { record_stalls(stop); }};
}

arena::~arena() {
    for (auto& client : clients_)
        client.kill_hard();
}

milliseconds arena::between(milliseconds least, milliseconds most) {
    return least + milliseconds{below(static_cast<std::size_t>((most - least).count()) + 1)};
}

redis_server& arena::server() {
    if (!pair_) return *servers_[below(servers_.size())];
    return pair_->master().running() ? pair_->master() : pair_->replica();
}

tcp_proxy& arena::proxy() { return pair_ ? pair_->proxy() : *proxies_[below(proxies_.size())]; }

void arena::start_client(std::size_t number) {
    auto load = settings_.load;
    load.file = home_ / ("client-" + std::to_string(started_++) + ".jsonl");
    load.seed = random_();
    load.client = static_cast<std::int64_t>(number);
    const auto program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "tranca_faults_worker";
    clients_[number] =
        testing::process::start({program, nlohmann::json(load).dump()}, {.output = home_ / "clients.log"});
}

void arena::kill_client() {
    const auto number = below(clients_.size());
    log_.write({.attempt = "kill", .target = clients_[number].pid()});
    clients_[number].kill_hard();
    start_client(number);
}

void arena::stop_client(milliseconds time) {
    auto& victim = clients_[below(clients_.size())];
    log_.write({.attempt = "stop", .target = victim.pid()});
    victim.freeze();
    std::this_thread::sleep_for(time);
    victim.resume();
    log_.write({.attempt = "continue", .target = victim.pid()});
}

// Whatever takes time takes more on a busy machine: by how much is recorded, and the checkers allow for it.
void arena::record_stalls(const std::stop_token& stop) const {
    for (auto before = now(); !stop.stop_requested();) {
        std::this_thread::sleep_for(1ms);
        const auto later = now();
        if (later - before > 20 * per_ms) log_.write({.time = before, .attempt = "stall", .value = later - before});
        before = later;
    }
}

void arena::end_clients() {
    for (auto& client : clients_)
        client.signal(SIGTERM);
    const testing::exit_status by_the_signal{.by_signal = true, .code = SIGTERM};  // it had only just been started
    for (auto& client : clients_) {
        const auto how = client.wait(15s);
        if (how && (how->ok() || *how == by_the_signal)) continue;
        std::ostringstream text;
        text << "client " << client.pid() << " does not end as it should: ";
        if (how) text << *how;
        else text << "it goes on";
        text << '\n' << std::ifstream{home_ / "clients.log"}.rdbuf();
        throw std::runtime_error{text.str()};
    }
}

// Fences, limits and the traces of waiters may stay for a while, locks may not.
std::vector<std::string> arena::leftovers() {
    std::vector<std::string> found;
    for (std::size_t i = 0; i < std::max<std::size_t>(servers_.size(), 1); ++i) {
        auto raw = (pair_ ? server() : *servers_[i]).raw();
        if (raw.info("blocked_clients") != "0") found.push_back(raw.info("blocked_clients") + " blocked clients");
        for (const auto& key : raw.keys()) {
            const auto ttl = raw.pttl(key);
            if (ttl == -1) found.push_back(key + " without a ttl");
            if (ttl >= 0 && key.starts_with("lock:")) found.push_back(key + " for " + std::to_string(ttl) + " ms more");
        }
    }
    return found;
}

history arena::end() {
    end_clients();
    watcher_ = {};
    std::vector<std::string> found;
    const auto limit = std::min<milliseconds>(settings_.load.ttl, 1s) + 1s;
    const bool is_clean = testing::eventually(limit, [&] { return (found = leftovers()).empty(); });
    for (const auto& what : found)
        if (!is_clean) log_.write({.operation = op::leftover, .why = what});
    resource_.reset();
    return read_histories(home_.path());
}

}  // namespace tranca::faults_test
