#include <tranca/managed/detail/net/connector.hpp>

#include <fstream>

#include <tranca/managed/detail/protocol/key.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

namespace {

// If a fetch takes longer than this, a new connection tries the previous credentials instead.
constexpr milliseconds source_timeout{100};

// A connection attempt fails if it has no usable credentials after this time.
constexpr milliseconds max_fetch_time{30'000};

// Limits the reconnect rate, because a provider may return the same credentials until shortly before they expire.
constexpr milliseconds min_connection_lifetime{250};

credentials read_password_file(const endpoint& where) {
    std::ifstream file{where.password_file};
    std::string password;
    std::getline(file, password);
    if (password.ends_with('\r')) password.pop_back();
    if (password.empty())
        throw std::runtime_error{"cannot read a password from " + printable(where.password_file, 200)};
    return {.user = where.user, .password = std::move(password)};
}

std::function<credentials()> source_for(const endpoint& where, std::function<credentials()> given) {
    if (given || where.password_file.empty()) return given;
    return std::bind_front(read_password_file, where);
}

// A connection is replaced after three quarters of the remaining lifetime of its credentials.
clock::time_point replacement_time(const credentials& login) {
    if (!login.expires_at) return clock::time_point::max();
    using wide_seconds = std::chrono::duration<double>;  // Floating point avoids overflow in the subtraction.
    const auto now = std::chrono::system_clock::now();
    const auto left = wide_seconds{login.expires_at->time_since_epoch()} - wide_seconds{now.time_since_epoch()};
    return deadline_after(left.count() > 0 ? std::max(ceil_milliseconds(left * 0.75), min_connection_lifetime) : 5s);
}

// Another Cluster would accept every command, so a node must prove that it belongs to this one. Its slot map decides
// if its ID is new or inconsistent, or if an ACL denies CLUSTER MYID.
void require_cluster_member(connection& node, const endpoint::address& announced, const slot_map& known) {
    const auto id = std::move(node.round_trip(request{"CLUSTER", "MYID"}).front());
    if (id.type() == reply_view::kind::text && id.text() == known.id_of(announced)) return;
    const auto slots = std::move(node.round_trip(request{"CLUSTER", "SLOTS"}).front());
    const auto name = node.where().printable();
    if (slots.is_error() && !contains_words(slots.text(), "cluster support disabled"))
        throw error(reason_in(slots), fmt::format("CLUSTER SLOTS on {}: {}", name, printable(slots.text(), 500)));
    if (slots.is_error() || !known.may_be_same_cluster(slot_map::read(slots, announced)))
        throw error(errc::connect_failed, name + " no longer belongs to this Cluster");
}

}  // namespace

connector::connector(endpoint where, std::function<credentials()> source)
    : where_(std::move(where)), source_(source_for(where_, std::move(source))) {}

connection connector::open(const endpoint::address& server, server_role role) {
    return open_master(server, [&](const endpoint& target) { return open_at(target, role, clock::time_point::max()); });
}

connection connector::open_replacement(const endpoint::address& server, server_role role) {
    const auto login = await_fetch(start_fetch(), clock::time_point::max());
    return open_master(
        server, [&](const endpoint& target) { return open_with(login, target, role, clock::time_point::max()); });
}

connection connector::open_source(const discovery_source& source, clock::time_point until) {
    return open_at(endpoint_of(source), server_role::any, until);
}

endpoint connector::endpoint_of(const discovery_source& source) const {
    auto target = where_.at(source.name);
    if (!source.is_seed && !source.resolved) return target;  // Only announced addresses are translated.
    if (target.tls.server_name.empty()) target.tls.server_name = source.name.host;
    return target.at(source.address());
}

void connector::set_topology(std::shared_ptr<const topology> latest) noexcept {
    const std::lock_guard lock{mutex_};
    topology_.swap(latest);
}

connection connector::open_master(const endpoint::address& server,
                                  const std::function<connection(const endpoint&)>& connect) {
    std::unique_lock lock{mutex_};
    const auto known = topology_;
    lock.unlock();
    if (!known) return connect(where_.at(server));
    try {
        auto redis = connect(endpoint_of({server, known->resolved}));
        if (where_.servers == endpoint::deployment::cluster) require_cluster_member(redis, server, known->map);
        return redis;
    } catch (const error& failure) {
        if (!known->resolved) throw not_in_doubt(failure);
        throw error(failure.reason(), where_.printable() + ": " + failure.text());  // Adds the DNS name.
    }
}

connection connector::open_at(const endpoint& target, server_role role, clock::time_point until) {
    if (!source_) return connection{target, role, until};
    const auto fetch = start_fetch();
    if (const auto last = fallback_credentials(fetch)) {
        try {
            return open_with(*last, target, role, until);
        } catch (const error& failure) {
            if (failure.reason() != errc::authentication) throw;
        }
    }
    try {
        return open_with(await_fetch(fetch, std::min(until, deadline_after(max_fetch_time))), target, role, until);
    } catch (const error& failure) {
        // During a rotation, the server and the provider may briefly disagree, so the error must be retryable.
        if (failure.reason() == errc::authentication && was_accepted_)
            throw error(errc::connect_failed, failure.what());
        throw;
    }
}

// Returns the sequence number of the fetch to wait for. Concurrent connection attempts share one fetch.
std::uint64_t connector::start_fetch() {
    const std::lock_guard lock{mutex_};
    if (!is_fetching_) start_thread([self = shared_from_this()] { self->run_fetch(); }).detach();
    is_fetching_ = true;
    return completed_fetches_ + 1;
}

// Describes the exception that client_options::credentials has just thrown.
static error credentials_error(const endpoint& where, errc reason) noexcept try {
    return {reason, fmt::format("fetching the credentials for {}: {}", where.printable(), current_error().text())};
} catch (const std::bad_alloc&) {
    return no_memory();
}

void connector::run_fetch() noexcept {
    std::optional<credentials> login;
    std::optional<error> failure;
    try {
        login = source_();
    } catch (...) {
        failure = credentials_error(where_, was_accepted_ ? errc::connect_failed : errc::authentication);
    }
    const std::lock_guard lock{mutex_};
    if (login) latest_ = std::move(login);
    failure_ = std::move(failure);
    is_fetching_ = false;
    ++completed_fetches_;
    fetched_.notify_all();
}

// Waits briefly for the fetch. If it is slow or fails, returns the previous credentials, if any.
std::optional<credentials> connector::fallback_credentials(std::uint64_t fetch) {
    std::unique_lock lock{mutex_};
    const bool is_done = fetched_.wait_for(lock, source_timeout, [&] { return completed_fetches_ >= fetch; });
    return is_done && !failure_ ? std::nullopt : latest_;
}

credentials connector::await_fetch(std::uint64_t fetch, clock::time_point until) {
    std::unique_lock lock{mutex_};
    until = std::min(until, deadline_after(24h));  // time_point::max() could overflow in wait_until().
    while (!fetched_.wait_until(lock, next_cancellation_check(until), [&] { return completed_fetches_ >= fetch; }))
        if (clock::now() >= until)
            throw error(errc::connect_failed,
                        fmt::format("timed out fetching the credentials for {}", where_.printable()));
    if (failure_) throw *failure_;
    return *latest_;
}

connection connector::open_with(const credentials& login, endpoint target, server_role role, clock::time_point until) {
    if (!login.user.empty()) target.user = login.user;
    target.password = login.password;
    if (!target.user.empty() && target.password.empty())  // The connection would silently be that of the default user.
        throw error(errc::authentication, "the credentials callback has returned no password for the user");
    connection redis{target, role, until};
    was_accepted_ = true;
    redis.replace_at = replacement_time(login);
    return redis;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
