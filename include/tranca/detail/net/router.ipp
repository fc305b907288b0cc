#include <tranca/detail/net/router.hpp>

#include <fmt/format.h>

namespace tranca::detail {

namespace {

// Searching more often finds nothing new: a failover takes longer than this.
constexpr milliseconds pause_between_searches{50};

bool is_in(const std::vector<endpoint::address>& some, const endpoint::address& one) {
    return std::ranges::find(some, one) != some.end();
}

}  // namespace

// One search. Only one exists at a time.
class router::search {
public:
    search(router& owner, clock::time_point until) noexcept : owner_(owner), where_(owner.where_), until_(until) {}
    search(const search&) = delete;
    ~search() {
        const std::lock_guard lock{owner_.mutex_};
        owner_.is_searching_ = false;
        owner_.search_ended_.notify_all();
    }

    /// Asks one sentinel. True: it names another master, or a thread has suspected the old one meanwhile.
    [[nodiscard]] bool must_replace_master() {
        std::unique_lock lock{owner_.mutex_};
        const auto sentinel = owner_.sources_.front();
        const auto before = owner_.map_.masters();
        lock.unlock();
        const auto named = ask(sentinel);
        lock.lock();
        if (named) owner_.next_check_ = deadline_after(where_.check_every);
        if (named && named->masters() != before) owner_.is_current_ = false;
        return !owner_.is_current_;
    }

    /// Finds a slot map for all threads. With Sentinel, returns a connection to the master.
    [[nodiscard]] std::optional<connection> run() {
        try {
            return ask_in_turn();
        } catch (const error& failure) {
            const std::lock_guard lock{owner_.mutex_};
            owner_.is_current_ = false;
            // Do not share a failure that our own deadline caused: other threads may have more time.
            if (clock::now() < until_) {
                owner_.failure_ = failure;
                owner_.ended_ = clock::now();
            }
            if (!owner_.has_usable_map()) throw;
            return std::nullopt;
        }
    }

private:
    [[nodiscard]] bool is_cluster() const noexcept { return where_.servers == endpoint::deployment::cluster; }

    [[nodiscard]] std::optional<connection> ask_in_turn() {
        std::unique_lock lock{owner_.mutex_};
        const auto sources = owner_.sources_;
        lock.unlock();
        for (const auto& source : sources) {
            auto map = ask(source);
            if (map && is_cluster()) {
                apply(std::move(*map), source);
                return std::nullopt;
            }
            if (auto redis = map ? connect_to_master(map->masters().front()) : std::nullopt) {
                apply(std::move(*map), source);
                return redis;
            }
            if (clock::now() >= until_) break;
        }
        // A refusal is the reason only if most sources refuse: the others may only be out of reach.
        throw error(2 * refusals_ > sources.size() ? refusal_ : temporary_reason_,
                    fmt::format("cannot find the servers of {}: {}", where_.printable(), failure_texts_));
    }

    // Empty: the source failed or knows no master. It then moves to the end of the list.
    [[nodiscard]] std::optional<slot_map> ask(const address& source) {
        const auto where = is_cluster() ? where_.at(source) : where_.sentinel_at(source);
        const auto now = clock::now();
        const auto share = now + (until_ - now) / 2;  // leaves time for the next source
        const auto deadline =
            std::min(share, deadline_after(std::min(where.connect_timeout, where.command_timeout), now));
        auto& redis = owner_.source_;
        try {
            if (!redis || redis->stale() || address_of(redis->where()) != source) redis.emplace(where, deadline);
            redis->mode.allows_long_replies = is_cluster();
            auto map = is_cluster() ? slot_map::read(redis->command(request{"CLUSTER", "SLOTS"}, deadline), source)
                                    : master_named_by(*redis, deadline);
            if (!map.empty()) return map;
            add_failure(is_cluster() ? errc::cluster_down : errc::unknown_master, printable(source) + " knows of none");
        } catch (const error& failure) {
            redis.reset();
            const bool is_standalone = failure.text().find("cluster support disabled") != std::string::npos;
            add_failure(failure.reason(), is_standalone ? fmt::format("{} is no node of a Cluster ({})",
                                                                      printable(source), failure.text())
                                                        : failure.text());
        }
        owner_.ask_last(source);
        return std::nullopt;
    }

    [[nodiscard]] slot_map master_named_by(connection& sentinel, clock::time_point deadline) const {
        const request question{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", where_.master_name};
        const auto received = sentinel.command(question, deadline);
        if (received.is_nil()) return {};
        const auto port = whole_number<std::uint16_t>(received[1].text());
        if (!port) throw error(errc::protocol, "a sentinel names no port");
        const address named{std::string{received[0].text()}, *port};
        where_.at(named).validate();
        return slot_map{named};
    }

    // Tries each address once, even if several sentinels name it.
    [[nodiscard]] std::optional<connection> connect_to_master(const address& named) {
        if (is_in(tried_, named)) return std::nullopt;
        tried_.push_back(named);
        try {
            return connection{where_.at(named), until_, server_role::master};
        } catch (const error& failure) {
            if (!may_differ_elsewhere(failure.reason())) throw;
            add_failure(failure.reason(), failure.text());
            return std::nullopt;
        }
    }

    void apply(slot_map map, const address& source) {
        std::vector<address> sources{source};
        const auto add = [&](const address& one) {
            if (!is_in(sources, one)) sources.push_back(one);
        };
        // Replicas know as much as masters. Seeds help when all nodes have moved.
        if (is_cluster()) {
            std::ranges::for_each(map.masters(), add);
            std::ranges::for_each(map.replicas(), add);
        }
        std::ranges::for_each(where_.seeds, add);
        const bool is_checked = !is_cluster() && where_.check_every > milliseconds::zero();
        const std::lock_guard lock{owner_.mutex_};
        owner_.map_ = std::move(map);
        owner_.version_.fetch_add(1, std::memory_order_relaxed);
        owner_.sources_ = std::move(sources);
        owner_.is_current_ = true;
        owner_.ended_ = clock::now();
        owner_.failure_.reset();
        owner_.next_check_ = is_checked ? deadline_after(where_.check_every) : clock::time_point::max();
    }

    void add_failure(errc reason, std::string_view text) {
        if (is_cluster() ? !may_differ_elsewhere(reason) : is_rejection(reason)) {
            refusal_ = reason;
            ++refusals_;
        }
        if (is_temporary(reason)) temporary_reason_ = reason;
        failure_texts_.append(failure_texts_.empty() ? "" : "; ").append(text);
    }

    router& owner_;
    const endpoint& where_;
    const clock::time_point until_;
    std::vector<address> tried_;
    std::size_t refusals_ = 0;
    errc refusal_{};
    errc temporary_reason_ = errc::connect_failed;
    std::string failure_texts_;
};

router::router(const endpoint& where) : where_(where), sources_(where.seeds) {
    if (where.servers != endpoint::deployment::single) return;
    map_ = slot_map{address_of(where)};
    is_current_ = true;
}

router::route router::find(unsigned slot, clock::time_point until) {
    auto redis = refresh(until);
    const std::lock_guard lock{mutex_};
    if (failure_ && !has_usable_map()) throw *failure_;
    if (const auto* const server = map_.master_of(slot)) return {*server, std::move(redis)};
    is_current_ = false;
    throw error(errc::cluster_down, fmt::format("no node of {} serves slot {}", where_.printable(), slot));
}

std::vector<endpoint::address> router::masters() {
    static_cast<void>(refresh(clock::time_point::max()));
    const std::lock_guard lock{mutex_};
    if (failure_ && !has_usable_map()) throw *failure_;
    return map_.masters();
}

std::optional<endpoint::address> router::known(unsigned slot) const {
    const std::lock_guard lock{mutex_};
    const auto* const server = map_.master_of(slot);
    return server == nullptr ? std::nullopt : std::optional{*server};
}

bool router::is_master(const address& server) const noexcept {
    const std::lock_guard lock{mutex_};
    return map_.has_master(server);
}

bool router::is_check_due() const noexcept {
    const std::lock_guard lock{mutex_};
    return is_current_ && is_due();
}

// Searches if this is due and no other thread does. Waits for the other one if there is no slot map to use meanwhile.
std::optional<connection> router::refresh(clock::time_point until) {
    std::unique_lock lock{mutex_};
    if (!is_due()) return std::nullopt;
    const auto limit = std::min(until, deadline_after(std::chrono::hours{1}));  // max() may overflow in a wait
    if (!search_ended_.wait_until(lock, limit, [&] { return !is_searching_ || has_usable_map(); }))
        throw error(errc::connect_failed,
                    fmt::format("cannot find the servers of {}: no reply in time", where_.printable()));
    if (is_searching_ || !is_due()) return std::nullopt;
    is_searching_ = true;
    const bool is_check = is_current_;
    if (is_check) next_check_ = deadline_after(5 * where_.check_every);  // sooner if the sentinel replies
    lock.unlock();
    search one{*this, until};
    if (is_check && !one.must_replace_master()) return std::nullopt;
    return one.run();
}

// Call this and has_usable_map() with `mutex_` locked.
bool router::is_due() const noexcept {
    const auto now = clock::now();
    return is_current_ ? now >= next_check_ : now >= ended_ + pause_between_searches;
}

// A suspect slot map of a Cluster is still of use: most nodes work, and a wrong one replies with MOVED.
bool router::has_usable_map() const noexcept {
    return !map_.empty() && (is_current_ || where_.servers == endpoint::deployment::cluster);
}

void router::ask_last(const address& source) noexcept {
    const std::lock_guard lock{mutex_};
    const auto found = std::ranges::find(sources_, source);
    if (found != sources_.end()) std::rotate(found, found + 1, sources_.end());
}

void router::learn(const redirect& moved) {
    const std::lock_guard lock{mutex_};
    if (map_.empty()) return;
    map_.learn_moved(moved.slot, moved.to);
    std::erase(sources_, moved.to);
    sources_.insert(sources_.begin(), moved.to);
    is_current_ = false;  // other slots have often moved, too
}

void router::suspect(const address& server) noexcept {
    if (!is_master(server)) return;  // it has been replaced
    ask_last(server);
    suspect();
}

void router::suspect() noexcept {
    const std::lock_guard lock{mutex_};
    if (where_.servers != endpoint::deployment::single) is_current_ = false;
}

}  // namespace tranca::detail
