// The kinds of managed lock are mutex, fair (a FIFO mutex), semaphore, numbered (a semaphore with numbered permits),
// shared, multi and quorum. "mixed" uses all of these, but the quorum only if there are several servers.
#include <unistd.h>

#include <future>
#include <set>
#include <span>
#include <stdexcept>
#include <utility>

#include <tranca/managed/async.hpp>

#include "verify/faults/managed/extension.hpp"
#include "verify/faults/managed/gray_failure.hpp"

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;

constinit thread_local stallable_thread* attached_thread = nullptr;

class managed_guard final : public held_lock {
public:
    managed_guard(guard held, bool is_async, std::optional<shared_mutex> upgradable)
        : held_{std::move(held)}, is_async_{is_async}, upgradable_{std::move(upgradable)} {}

    bool is_valid() const override { return static_cast<bool>(held_); }
    clock::time_point safe_until() const override { return held_.safe_until(); }
    std::uint64_t fence(const std::string& name) const override { return held_.fence(name).value_or(0); }
    bool extend() override { return held_.extend(); }
    void abandon() override { held_.abandon(); }
    std::stop_token lost() const override { return held_.lost(); }
    void release_after(milliseconds time) override { held_.release_after(time); }

    std::vector<std::int64_t> permit_numbers() const override {
        return {held_.permit_numbers().begin(), held_.permit_numbers().end()};
    }

    release_result release() override {
        if (!is_async_) return held_.release();
        const auto result = std::make_shared<std::promise<release_result>>();
        async::guard{std::move(held_)}.release(run_inline,
                                               [result](release_result outcome) { result->set_value(outcome); });
        return result->get_future().get();
    }

    mode_change upgrade(milliseconds wait, std::stop_token stop) override {
        const auto result = upgradable_->try_upgrade_for(held_, wait, stop);
        if (result == upgrade_result::upgraded) return mode_change::changed;
        return result == upgrade_result::lost ? mode_change::lost : mode_change::refused;
    }

    mode_change downgrade() override {
        return upgradable_->downgrade(held_) ? mode_change::changed : mode_change::lost;
    }

private:
    guard held_;
    bool is_async_;
    std::optional<shared_mutex> upgradable_;
};

guard acquire_blocking(const acquirable& lock, milliseconds wait, const std::stop_token& stop) {
    std::optional<stallable_thread::waiting> scope;
    if (attached_thread != nullptr) scope.emplace(*attached_thread);
    return lock.try_acquire_for(wait, stop);
}

guard acquire_async(const acquirable& lock, milliseconds wait, const std::stop_token& stop) {
    const auto result = std::make_shared<std::promise<guard>>();
    const auto complete = [result](const std::exception_ptr& failure, async::guard held) {
        if (failure) result->set_exception(failure);
        else result->set_value(std::move(held).to_blocking());
    };
    async::acquire(lock, wait, run_inline, complete, stop);
    return result->get_future().get();
}

turn turn_on(std::vector<std::string> names, const acquirable& lock, std::int64_t permits = 0,
             const std::optional<shared_mutex>& upgradable = {}, bool is_shared = false) {
    const auto acquire = [=](milliseconds wait, bool is_async, const std::stop_token& stop) -> any_guard {
        auto held = is_async ? acquire_async(lock, wait, stop) : acquire_blocking(lock, wait, stop);
        if (held.empty()) return nullptr;
        return std::make_unique<managed_guard>(std::move(held), is_async, upgradable);
    };
    return {std::move(names), acquire, permits, upgradable.has_value(), is_shared};
}

lease_options options_of(const lease_terms& terms) {
    lease_options lease{.ttl = terms.ttl};
    if (terms.renew_every) lease.renew_every = *terms.renew_every;
    lease.max_hold = terms.max_hold;
    return lease;
}

class managed_workload final : public workload {
public:
    explicit managed_workload(const workload_settings& settings);

    turn next(std::mt19937_64& random, std::int64_t thread) const override;
    turn exclusive_turn(const lease_terms& terms) const override;
    void command(const arguments& name_and_arguments) const override { redis().command(name_and_arguments); }

    void attach_this_thread(std::int64_t thread) const override {
        attached_thread = &threads_.at(static_cast<std::size_t>(thread));
        attached_thread->attach();
    }

    void run_requested_gray_failure() const override { faults_test::run_requested_gray_failure(*process_); }

private:
    [[nodiscard]] client& redis() const { return clients_.front(); }
    [[nodiscard]] std::vector<std::string> kinds() const;
    [[nodiscard]] lease_terms random_lease(std::mt19937_64& random) const;
    [[nodiscard]] turn make_turn(const std::string& kind, const std::string& name, const lease_options& lease,
                                 std::mt19937_64& random) const;
    [[nodiscard]] turn make_exclusive_turn(const lease_options& lease, const replicas& wanted) const;

    workload_settings settings_;
    lease_terms lease_;
    mutable std::vector<client> clients_;
    std::optional<quorum_mutex> quorum_;  // reused because it remembers its last fencing token
    mutable std::deque<stallable_thread> threads_;
    std::unique_ptr<degraded_process> process_;
};

managed_workload::managed_workload(const workload_settings& settings)
    : settings_{settings},
      lease_{.ttl = settings.ttl},
      threads_(static_cast<std::size_t>(settings.threads + settings.long_holders)) {
    const bool is_steady = settings_.pace == pace::steady;
    const client_options options{.on_event = is_steady ? &slow_handler : nullptr,
                                 .max_queued_waiters = settings_.max_queued_waiters};
    for (const auto& url : settings_.urls)
        clients_.emplace_back(with_timeouts(url, settings_), options);
    // Only every other client renews its leases in the background.
    if (settings_.client % 2 == 0) lease_.renew_every = 0ms;
    if (settings_.kind == "quorum" && !is_steady)
        quorum_.emplace(std::span<const client>{clients_}, "thing",
                        quorum_options{LEASE_FIELDS(options_of(lease_)), .time_limit = settings_.time_limit});
    if (is_steady) process_.reset(new degraded_process{settings_, redis(), kinds().size(), threads_});
}

std::vector<std::string> managed_workload::kinds() const {
    if (settings_.kind != "mixed") return {settings_.kind};
    std::vector<std::string> all{"mutex", "fair", "semaphore", "numbered", "shared", "multi"};
    if (clients_.size() > 1) all.emplace_back("quorum");
    return all;
}

turn managed_workload::next(std::mt19937_64& random, std::int64_t thread) const {
    const bool is_steady = settings_.pace == pace::steady;
    const auto choices = kinds();
    const auto& kind = choices[(is_steady ? static_cast<std::size_t>(thread) : random()) % choices.size()];
    std::string name = settings_.pace == pace::brief ? "thing-" + std::to_string(now() / (25 * per_ms)) : "thing";
    if (settings_.kind == "mixed") name = kind;
    if (thread >= settings_.threads) name = kind + "_of_" + std::to_string(::getpid()) + "_" + std::to_string(thread);
    const auto lease = is_steady ? random_lease(random) : lease_;
    auto result = make_turn(kind, name, options_of(lease), random);
    result.lease = lease;
    return result;
}

// Half of the leases have identical options, because a mutex is handed over locally only between such threads.
lease_terms managed_workload::random_lease(std::mt19937_64& random) const {
    lease_terms lease{.ttl = settings_.ttl};
    if (random() % 2 == 0) return lease;
    lease.ttl = settings_.ttl * static_cast<int>(75 + random() % 26) / 100;
    switch (random() % 4) {
    case 0: lease.renew_every = 0ms; break;
    case 1: lease.renew_every = lease.ttl / 5; break;
    case 2: lease.max_hold = lease.ttl / 2; break;
    default: break;
    }
    return lease;
}

turn managed_workload::make_turn(const std::string& kind, const std::string& name, const lease_options& lease,
                                 std::mt19937_64& random) const {
    const bool is_steady = settings_.pace == pace::steady;
    if (kind == "mutex" || kind == "fair") {
        const auto order = kind == "fair" || (is_steady && random() % 8 == 0) ? fairness::strict : fairness::bounded;
        return turn_on({name}, mutex{redis(), name, {LEASE_FIELDS(lease), .fairness = order}});
    }
    if (kind == "semaphore" || kind == "numbered") {
        const semaphore calls{redis(), name, settings_.limit, {LEASE_FIELDS(lease), .numbered = kind == "numbered"}};
        const std::int64_t permits =
            (settings_.pace == pace::dense || is_steady) && settings_.limit > 2 && random() % 8 == 0 ? 2 : 1;
        return turn_on({name}, calls.weighted(permits), permits);
    }
    if (kind == "shared") {
        const shared_mutex lock{redis(), name, {LEASE_FIELDS(lease)}};
        if (random() % 3 == 0) return turn_on({name}, lock, 0, lock);
        return turn_on({name}, lock.shared(), 0, lock, true);
    }
    if (kind == "multi") {
        const auto names = some_names(name, random);
        if (names.size() == 1) return turn_on(names, mutex{redis(), names.front(), {LEASE_FIELDS(lease)}});
        return turn_on(names, multi_mutex{redis(), std::span<const std::string>{names}, {LEASE_FIELDS(lease)}});
    }
    if (quorum_) return turn_on({name}, *quorum_);
    return turn_on({name}, quorum_mutex{std::span<const client>{clients_},
                                        name,
                                        {LEASE_FIELDS(lease), .time_limit = settings_.time_limit}});
}

turn managed_workload::exclusive_turn(const lease_terms& terms) const {
    auto result =
        make_exclusive_turn(options_of(terms), {.count = terms.replicas, .renewals = terms.replicates_renewals});
    result.lease = terms;
    return result;
}

turn managed_workload::make_exclusive_turn(const lease_options& lease, const replicas& wanted) const {
    const auto& kind = settings_.kind;
    const std::string name = "thing";
    if (kind == "mutex") return turn_on({name}, mutex{redis(), name, {LEASE_FIELDS(lease), .replicas = wanted}});
    if (kind == "shared")
        return turn_on({name}, shared_mutex{redis(), name, {LEASE_FIELDS(lease), .replicas = wanted}});
    if (kind == "numbered")
        return turn_on({name}, semaphore{redis(), name, 1, {LEASE_FIELDS(lease), .numbered = true, .replicas = wanted}},
                       1);
    if (kind != "multi") throw std::runtime_error{"no control uses this kind of lock: " + kind};
    const std::vector<std::string> names{name + ".a", name + ".b"};
    return turn_on(names, multi_mutex{redis(), std::span{names}, {LEASE_FIELDS(lease), .replicas = wanted}});
}

}  // namespace

bool is_managed_kind(const std::string& kind) {
    return std::set<std::string>{"mutex", "fair", "semaphore", "numbered", "shared", "multi", "quorum", "mixed"}
        .contains(kind);
}

std::unique_ptr<workload> make_managed_workload(const workload_settings& settings) {
    return std::make_unique<managed_workload>(settings);
}

}  // namespace tranca::faults_test
