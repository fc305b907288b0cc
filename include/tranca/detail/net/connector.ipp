#include <tranca/detail/net/connector.hpp>

#include <fstream>

#include <tranca/detail/protocol/key.hpp>

namespace tranca::inline v1::detail {

using namespace std::chrono_literals;

namespace {

// After this time a new connection tries the last credentials instead.
constexpr milliseconds source_timeout{100};

// A source that has given no usable credentials after this time makes the attempt to connect fail.
constexpr milliseconds longest_fetch{30'000};

// A source may return the same credentials until shortly before they expire.
constexpr milliseconds shortest_connection_life{250};

credentials read_password_file(const endpoint& where) {
    std::ifstream file{where.password_file};
    std::string password;
    std::getline(file, password);
    if (password.ends_with('\r')) password.pop_back();
    if (password.empty())
        throw std::runtime_error{"no password can be read from " + printable(where.password_file, 200)};
    return {.user = where.user, .password = std::move(password)};
}

std::function<credentials()> source_for(const endpoint& where, std::function<credentials()> given) {
    if (given || where.password_file.empty()) return given;
    return std::bind_front(read_password_file, where);
}

// After three quarters of the time that is left.
clock::time_point replacement_time(const credentials& account) {
    if (!account.expires_at) return clock::time_point::max();
    using wide_seconds = std::chrono::duration<double>;  // so that no difference can overflow
    const auto now = std::chrono::system_clock::now();
    const auto left = wide_seconds{account.expires_at->time_since_epoch()} - wide_seconds{now.time_since_epoch()};
    return deadline_after(left.count() > 0 ? std::max(ceil_milliseconds(left * 0.75), shortest_connection_life) : 5s);
}

}  // namespace

connector::connector(endpoint where, std::function<credentials()> source)
    : where_(std::move(where)), source_(source_for(where_, std::move(source))) {}

connection connector::open(const endpoint::address& server, server_role role, clock::time_point until) {
    if (!source_) return connection{where_.at(server), role, until};
    const auto fetch = start_fetch();
    if (const auto last = fallback_credentials(fetch)) {
        try {
            return open_with(*last, server, role, until);
        } catch (const error& failure) {
            if (failure.reason() != errc::authentication) throw;
        }
    }
    try {
        return open_with(await_fetch(fetch, std::min(until, deadline_after(longest_fetch))), server, role, until);
    } catch (const error& failure) {
        // During a rotation the server and the source may disagree for a moment. That must not end a wait.
        if (failure.reason() == errc::authentication && was_accepted_)
            throw error(errc::connect_failed, failure.what());
        throw;
    }
}

connection connector::open_replacement(const endpoint::address& server, server_role role) {
    return open_with(await_fetch(start_fetch(), clock::time_point::max()), server, role, clock::time_point::max());
}

// Returns the number of the fetch to wait for. Connections that are opened at the same time share one.
std::uint64_t connector::start_fetch() {
    const std::lock_guard lock{mutex_};
    if (!is_fetching_) start_thread([self = shared_from_this()] { self->run_fetch(); }).detach();
    is_fetching_ = true;
    return completed_fetches_ + 1;
}

// Describes the exception that client_options::credentials has just thrown.
static error credentials_error(const endpoint& where, errc reason) noexcept try {
    return {reason, fmt::format("asking for the credentials of {}: {}", where.printable(), current_error().text())};
} catch (const std::bad_alloc&) {
    return no_memory();
}

void connector::run_fetch() noexcept {
    std::optional<credentials> account;
    std::optional<error> failure;
    try {
        account = source_();
    } catch (...) {
        failure = credentials_error(where_, was_accepted_ ? errc::connect_failed : errc::authentication);
    }
    const std::lock_guard lock{mutex_};
    if (account) latest_ = std::move(account);
    failure_ = std::move(failure);
    is_fetching_ = false;
    ++completed_fetches_;
    fetched_.notify_all();
}

// Empty: there are new credentials, or no earlier ones.
std::optional<credentials> connector::fallback_credentials(std::uint64_t fetch) {
    std::unique_lock lock{mutex_};
    const bool is_done = fetched_.wait_for(lock, source_timeout, [&] { return completed_fetches_ >= fetch; });
    return is_done && !failure_ ? std::nullopt : latest_;
}

credentials connector::await_fetch(std::uint64_t fetch, clock::time_point until) {
    std::unique_lock lock{mutex_};
    until = std::min(until, deadline_after(24h));  // max() may overflow in a wait
    while (!fetched_.wait_until(lock, next_cancellation_check(until), [&] { return completed_fetches_ >= fetch; }))
        if (clock::now() >= until)
            throw error(errc::connect_failed,
                        fmt::format("the credentials of {} did not come in time", where_.printable()));
    if (failure_) throw *failure_;
    return *latest_;
}

connection connector::open_with(const credentials& account, const endpoint::address& server, server_role role,
                                clock::time_point until) {
    auto where = where_.at(server);
    if (!account.user.empty()) where.user = account.user;
    where.password = account.password;
    connection redis{where, role, until};
    was_accepted_ = true;
    redis.replace_at = replacement_time(account);
    return redis;
}

}  // namespace tranca::inline v1::detail
