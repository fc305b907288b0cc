#include "managed/contract/primitives.hpp"

#include <tranca/managed/detail/runtime/lock.hpp>
#include <tranca/managed/detail/runtime/wait_context.hpp>

#include "support/real_proxy.hpp"

namespace tranca::testing {
namespace {

using client_span = std::span<const client>;

// Returns a context for a wrapper. Its client is never used, so only the wrapped lock reports events.
lock_context context_without_events(const acquirable& wrapped) {
    const auto& context = lock_of(wrapped)->context();
    return {{std::make_shared<client_state>(endpoint{}, client_options{})}, context.commands, context.times};
}

// Waits for an acquire that runs elsewhere, and passes a stop request on to it.
acquired_lease await_result(wait_context& requester, const lock_context& context, std::future<guard>& result,
                            std::stop_source& stop) {
    while (result.wait_for(0s) != std::future_status::ready && !requester.is_stopped())
        co_await requester.wait_until(clock::time_point::max());
    if (requester.is_stopped()) stop.request_stop();
    try {
        co_return internals::take_lease(result.get());
    } catch (const error& failure) {  // Strips the lock name, because the caller adds it again.
        const auto prefix = context.wrap_error("acquire", error{failure.reason(), ""}).text();
        const auto reason = failure.text().substr(failure.text().starts_with(prefix) ? prefix.size() : 0);
        throw in_doubt_if({failure.reason(), reason}, failure.in_doubt());
    }
}

/// Acquires through tranca::managed::async and waits for the completion, so that the contract tests cover the
/// asynchronous API.
class async_lock final : public detail::lock {
public:
    explicit async_lock(const acquirable& wrapped) : lock(context_without_events(wrapped)), wrapped_(wrapped) {}

    [[nodiscard]] detail::acquired_lease acquire(detail::wait_context& requester,
                                                 clock::time_point deadline) const override {
        auto wait = milliseconds::max();
        if (deadline != clock::time_point::max())
            wait = std::max(0ms, deadline > clock::now() ? ceil_milliseconds(deadline - clock::now()) : 0ms);
        const auto outcome = std::make_shared<std::promise<guard>>();
        auto result = outcome->get_future();
        std::stop_source stop;
        async::acquire(
            wrapped_, wait, [](const std::function<void()>& completion) { completion(); },
            [outcome, to_wake = requester.get_waker()](const std::exception_ptr& failure, async::guard held) {
                if (failure) outcome->set_exception(failure);
                else outcome->set_value(std::move(held).to_blocking());
                to_wake->wake();
            },
            stop.get_token());
        co_return co_await await_result(requester, context(), result, stop);
    }

private:
    acquirable wrapped_;
};

class wrapped_lock : public acquirable {
public:
    explicit wrapped_lock(std::shared_ptr<const detail::lock> impl) : acquirable(std::move(impl)) {}
};

primitive_under_test through_async(primitive_under_test subject) {
    subject.title = "async_" + subject.title;
    subject.make = [make = subject.make](client_span redis, const lock_settings& settings) {
        return wrapped_lock{std::make_shared<async_lock>(make(redis, settings))};
    };
    subject.is_sample = false;
    subject.acquires_on_calling_thread = false;
    return subject;
}

template <fairness Fairness>
acquirable make_mutex(client_span redis, const lock_settings& settings) {
    return mutex{redis.front(), settings.name, {LEASE_FIELDS(settings.lease()), .fairness = Fairness}};
}

// Runs a blocking acquire on a new thread each time.
class on_new_threads final : public detail::lock {
public:
    using attempt = std::function<guard(clock::time_point deadline, std::stop_token)>;

    on_new_threads(const acquirable& wrapped, attempt try_acquire_until)
        : lock(context_without_events(wrapped)), try_acquire_until_(std::move(try_acquire_until)) {}

    [[nodiscard]] detail::acquired_lease acquire(detail::wait_context& requester,
                                                 clock::time_point deadline) const override {
        std::stop_source stop;
        std::promise<guard> outcome;
        auto result = outcome.get_future();
        const std::jthread owner{[&, to_wake = requester.get_waker()] {
            try {
                outcome.set_value(try_acquire_until_(deadline, stop.get_token()));
            } catch (const error&) {
                outcome.set_exception(std::current_exception());
            }
            to_wake->wake();
        }};
        co_return co_await await_result(requester, context(), result, stop);
    }

private:
    attempt try_acquire_until_;
};

// The contract tests act as several owners on one thread, so each acquire needs its own thread to avoid reentering.
acquirable make_recursive(client_span redis, const lock_settings& settings) {
    const recursive_mutex lock{redis.front(), settings.name, {LEASE_FIELDS(settings.lease())}};
    return wrapped_lock{
        std::make_shared<on_new_threads>(lock, [lock](clock::time_point deadline, std::stop_token stop) {
            return lock.try_acquire_until(deadline, std::move(stop));
        })};
}

// Wraps `lock` so that every guard it returns has been handed off and adopted.
template <class Lock>
acquirable with_hand_off(const Lock& lock) {
    const auto acquire_and_adopt = [lock](clock::time_point deadline, std::stop_token stop) {
        auto first = lock.try_acquire_until(deadline, std::move(stop));
        try {
            return first.empty() ? guard{} : lock.adopt(first.hand_off(lease_options{}.ttl));
        } catch (const lease_lost&) {  // The contract tests expect a late grant to be reported as a timeout.
            throw error(errc::timeout, "cannot hand off: the lease had ended");
        }
    };
    return wrapped_lock{std::make_shared<on_new_threads>(lock, acquire_and_adopt)};
}

acquirable make_adopted_mutex(client_span redis, const lock_settings& settings) {
    return with_hand_off(mutex{redis.front(), settings.name, {LEASE_FIELDS(settings.lease())}});
}

acquirable make_adopted_semaphore(client_span redis, const lock_settings& settings) {
    const semaphore_options options{LEASE_FIELDS(settings.lease()), .numbered = true};
    return with_hand_off(semaphore{redis.front(), settings.name, settings.limit, options});
}

template <bool Numbered>
acquirable make_semaphore(client_span redis, const lock_settings& settings) {
    return semaphore{
        redis.front(), settings.name, settings.limit, {LEASE_FIELDS(settings.lease()), .numbered = Numbered}};
}

// The default timeout is at most 50 ms, which a busy machine can exceed. tests/managed/timing covers that default.
acquirable make_quorum(client_span redis, const lock_settings& settings) {
    quorum_options options{LEASE_FIELDS(settings.lease()), .time_limit = redis.front().where().command_timeout};
    if (settings.margin) options.drift = 0ms;  // Drift would be added to the margin that the test specifies.
    return quorum_mutex{redis, settings.name, options};
}

shared_mutex writers(client_span redis, const lock_settings& settings) {
    return {redis.front(), settings.name, {LEASE_FIELDS(settings.lease())}};
}
acquirable readers(client_span redis, const lock_settings& settings) { return writers(redis, settings).shared(); }

/// Returns the second name that the multi_mutex locks. The contract tests inspect only the first.
std::string second(const std::string& name) { return name + "~"; }

acquirable make_multi_mutex(client_span redis, const lock_settings& settings) {
    return multi_mutex{redis.front(), {second(settings.name), settings.name}, {LEASE_FIELDS(settings.lease())}};
}

std::int64_t server_milliseconds(raw_client& raw) {
    const auto time = raw.checked_command({"TIME"});
    return std::stoll(time[0].text) * 1'000 + std::stoll(time[1].text) / 1'000;
}

std::vector<std::string> members(raw_client& raw, const std::string& key) {
    std::vector<std::string> all;
    for (const auto& member : raw.checked_command({"ZRANGE", key, "0", "-1"}).items)
        all.push_back(member.text);
    return all;
}

}  // namespace

std::int64_t primitive_under_test::holders(raw_client& raw, const std::string& name) const {
    if (format == holder_format::text) return raw.exists(key_of(name));
    return static_cast<std::int64_t>(members(raw, key_of(name)).size());
}

std::string primitive_under_test::owner(raw_client& raw, const std::string& name) const {
    std::string first;
    if (format == holder_format::text) first = raw.get(key_of(name)).value_or("");
    else if (const auto all = members(raw, key_of(name)); !all.empty()) first = all.front();
    return first.substr(0, first.find_first_of("-+_|"));
}

std::int64_t primitive_under_test::milliseconds_left(raw_client& raw, const std::string& name) const {
    const auto key = key_of(name);
    if (format == holder_format::text) return raw.pttl(key);
    const auto all = members(raw, key);
    if (all.empty()) return 0;
    const auto text = raw.checked_command({"ZSCORE", key, all.front()}).text;
    if (text.empty()) return 0;  // The holder has expired since it was listed.
    const auto score = std::stod(text);
    return std::llround(score) - server_milliseconds(raw);
}

void primitive_under_test::expire(raw_client& raw, const std::string& name) const {
    const auto key = key_of(name);
    if (format == holder_format::text) {
        for (const auto& held_key : {key, key_of(second(name))})
            raw.checked_command({"PEXPIREAT", held_key, "1000"});
        return;
    }
    for (const auto& member : members(raw, key))
        raw.checked_command({"ZADD", key, "XX", "1", member});
}

void primitive_under_test::occupy(raw_client& raw, const std::string& name) const {
    const auto key = key_of(name);
    const auto foreign = "foreign" + std::string(25, '_');  // Padded to the length of an owner token.
    raw.del(key);
    switch (format) {
    case holder_format::text: raw.set(key, "foreign", 60s); return;
    case holder_format::permits:
        raw.del(helper_key(key, "state"));
        raw.checked_command({"ZADD", key, std::to_string(wall_time() + 60'000), foreign + "|1|it"});
        return;
    case holder_format::sides:
        raw.checked_command({"ZADD", key, std::to_string(wall_time() + 60'000), foreign + "|w|it"});
    }
}

const std::vector<primitive_under_test>& all_primitives() {
    using enum holder_format;
    static const std::vector<primitive_under_test> all = [] {
        const attempt_commands by_set{"set", "SET"};
        const attempt_commands by_script{"time", "EVALSHA"};
        std::vector<primitive_under_test> result{
            {"mutex", "lock:", text, by_set, make_mutex<fairness::bounded>},
            {"semaphore", "semaphore:", permits, by_script, make_semaphore<false>},
            {"fair_mutex", "lock:", text, by_script, make_mutex<fairness::strict>},
            {"numbered_semaphore", "semaphore:", permits, by_script, make_semaphore<true>},
            {"multi_mutex", "lock:", text, by_set, make_multi_mutex},
            {"shared_mutex", "lock:", sides, by_script, writers},
            {"shared_side", "lock:", sides, by_script, readers, writers},
            {"quorum", "lock:", text, by_set, make_quorum},
            {"recursive_mutex", "lock:", text, by_set, make_recursive},
            {"adopted_mutex", "lock:", text, by_set, make_adopted_mutex},
            {"adopted_semaphore", "semaphore:", permits, by_script, make_adopted_semaphore},
        };
        for (auto& entry : result) {
            const auto is = [&](const auto&... titles) { return ((entry.title == titles) || ...); };
            entry.has_limit = entry.title.find("semaphore") != std::string::npos;
            entry.has_bounded_holders = !is("shared_side");
            entry.is_sample = is("mutex", "semaphore", "multi_mutex", "quorum");
            entry.is_adopted = is("adopted_mutex", "adopted_semaphore");
            entry.acquires_on_calling_thread = !entry.is_adopted && !is("recursive_mutex");
            // twemproxy does not support XADD, so these primitives use the script to acquire and issue a fencing token.
            if (chosen_deployment() == "twemproxy" && is("mutex", "multi_mutex", "recursive_mutex", "adopted_mutex"))
                entry.commands = by_script;
            entry.key_count = is("multi_mutex") ? 2 : 1;
            entry.master_count = is("quorum") ? 3 : 1;
        }
        for (const std::string title : {"mutex", "semaphore", "shared_mutex", "quorum"})
            result.push_back(through_async(*std::ranges::find(result, title, &primitive_under_test::title)));
        return result;
    }();
    return all;
}

std::vector<primitive_under_test> primitives_where(bool (*is_chosen)(const primitive_under_test&)) {
    std::vector<primitive_under_test> chosen;
    std::ranges::copy_if(all_primitives(), std::back_inserter(chosen), is_chosen);
    return chosen;
}

}  // namespace tranca::testing
