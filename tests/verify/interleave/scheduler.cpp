#include "verify/interleave/scheduler.hpp"

namespace tranca::interleave {

using namespace std::chrono_literals;

namespace {

constexpr std::string_view symbols = " @~^<>?!tpxe";  // in the order of `action`

constexpr std::size_t longest_schedule = 200;  // a schedule with more steps counts as a livelock

// This script takes half as long as FLUSHALL, which also returns memory to the operating system.
constexpr const char* delete_all_keys = "for _, key in ipairs(redis.call('KEYS', '*')) do redis.call('DEL', key) end";

// Simulates ARGV[1] milliseconds passing on the server, where the other arguments are sorted sets of times. The fencing
// token keys must not expire, because the server's clock does not advance.
constexpr const char* shorten_expiries = R"lua(
local time = tonumber(ARGV[1])
for i = 2, #ARGV do
  for _, member in ipairs(redis.call('ZRANGE', ARGV[i], 0, -1)) do redis.call('ZINCRBY', ARGV[i], -time, member) end
end
for _, key in ipairs(redis.call('KEYS', '*')) do
  local left = redis.call('PTTL', key)
  if left >= 0 and not key:find(':fences$') then redis.call('PEXPIRE', key, left - time) end
end
)lua";

constexpr const char* keys_without_ttl = R"lua(
local result = {}
for _, key in ipairs(redis.call('KEYS', '*')) do
  if redis.call('PTTL', key) == -1 then result[#result + 1] = key end
end
return result
)lua";

}  // namespace

std::string text(const choice& chosen) {
    std::string result;
    if (chosen.is_client_action()) result += static_cast<char>('A' + chosen.client);
    if (chosen.kind != action::step) result += symbols[static_cast<std::size_t>(chosen.kind)];
    return result;
}

std::string text(const choices& schedule) {
    std::string result;
    for (const auto& chosen : schedule)
        result.append(result.empty() ? "" : " ").append(text(chosen));
    return result;
}

scheduler::scheduler(testing::redis_server& server, const scenario& setup)
    : setup_(setup),
      shared_{.setup = setup,
              .raw = testing::raw_client{server.unix_socket()},
              .holders = {setup.clients.size(), setup.limit}} {
    for (std::size_t number = 0; number < setup.clients.size(); ++number)
        workers_.push_back(std::make_unique<worker>(shared_, number, server.unix_socket()));
    // A client checks its permissions once, which would add steps to the first schedule only.
    warm_up_ = run([](const choices&) { return std::size_t{0}; }, true);
}

outcome scheduler::run(const chooser& choose, bool draws) {
    begin(draws);
    const auto should_continue = [&] { return !shared_.holders.violation() && !outcome_.is_redundant; };
    for (auto possible = steps_and_faults(); should_continue() && !possible.empty(); possible = steps_and_faults()) {
        outcome_.schedule.push_back(possible.at(choose(possible)));
        perform(outcome_.schedule.back());
        if (!setup_.tickets.empty() && should_continue()) skip_to_next_poll();
        if (outcome_.schedule.size() > longest_schedule) shared_.holders.report("the schedule never ends");
    }
    if (should_continue()) let_waiters_finish();
    if (should_continue()) check_final_state();
    outcome_.violation = shared_.holders.violation();
    outcome_.holders = shared_.holders.letters();
    if (shared_.picture) outcome_.picture = std::exchange(shared_.picture, std::nullopt)->text();
    for (const auto& client : workers_)
        client->run_to_end();
    return outcome_;
}

void scheduler::begin(bool draws) {
    for (const auto& client : workers_)
        client->reset();
    shared_.raw.checked_command({"EVAL", delete_all_keys, "0"});
    restart_token_sequence();
    outcome_ = {};
    shared_.in_doubt = shared_.has_time_passed = shared_.has_evicted = false;
    shared_.holders = {setup_.clients.size(), setup_.limit};
    if (draws) shared_.picture.emplace(workers_.size());
}

bool scheduler::has_occurred(std::initializer_list<action> kinds) const {
    return std::ranges::find_first_of(outcome_.schedule, kinds, {}, &choice::kind) != outcome_.schedule.end();
}

// The client that ran last comes first, so that the search starts with the simplest schedules.
choices scheduler::steps() const {
    choices result;
    for (const auto& client : workers_) {
        const auto number = client->number();
        if (setup_.symmetric && number > 0 && !client->has_begun() && !workers_[number - 1]->has_begun()) break;
        for (const auto kind : {action::step, action::old_request})
            if (client->can(kind)) result.push_back({kind, number});
    }
    const auto last = outcome_.schedule.empty() ? 0 : outcome_.schedule.back().client;
    std::stable_partition(result.begin(), result.end(), [&](const choice& next) { return next.client == last; });
    return result;
}

choices scheduler::steps_and_faults() const {
    const auto plain = steps();
    const auto& schedule = outcome_.schedule;
    if (plain.empty() || std::ranges::count_if(schedule, &choice::is_fault) >= setup_.faults.count) return plain;
    auto result = plain;
    for (const auto kind : setup_.faults.kinds) {
        if (!choice{kind}.is_client_action()) {
            if (!schedule.empty()) result.push_back({kind});
            continue;
        }
        for (const auto& client : workers_) {
            const auto number = client->number();
            const bool is_like_another =
                !client->has_begun() && std::ranges::count(plain, number, &choice::client) == 0;
            // Unless a client sleeps, it makes no difference when it has crashed since its last step.
            const bool has_just_run =
                !schedule.empty() && schedule.back().is_client_action() && schedule.back().client == number;
            const bool is_like_earlier_crash = kind == action::crash && !has_just_run && client->can(action::step);
            if (client->can(kind) && !is_like_another && !is_like_earlier_crash) result.push_back({kind, number});
        }
    }
    return result;
}

void scheduler::perform(const choice& next) {
    auto& client = *workers_[next.client];
    switch (next.kind) {
    case action::timer: return pass_time(time_until_first_timer(), "a timer fires");
    case action::pause: return pass_time(1'500ms, "1.5 seconds");
    case action::expiry: return pass_time(time_until_first_expiry(), "a lease expires");
    case action::eviction:
        if (shared_.picture) shared_.picture->add_remark("THE LOCK IS EVICTED");
        outcome_.is_redundant = shared_.raw.del(setup_.locks.front()) == 0;
        shared_.has_evicted = true;
        return;
    case action::late_request: shared_.in_doubt = true; break;
    default: break;
    }
    client.perform(next.kind);
}

// If all live clients sleep, none of them holds the lock, so this time is no fault and excuses no lost lease.
void scheduler::skip_to_next_poll() {
    const auto time = time_until_first_timer();
    if (!time || !steps().empty()) return;
    const bool had_time_passed = shared_.has_time_passed;
    pass_time(time, "all clients sleep");
    shared_.has_time_passed = had_time_passed;
}

// Time advances in half seconds plus a margin, so that timers that are almost simultaneous fire together.
void scheduler::pass_time(std::optional<clock::duration> time, const std::string& remark) {
    outcome_.is_redundant = !time;
    if (!time) return;
    if (shared_.picture) shared_.picture->add_remark("TIME PASSES: " + remark);
    const milliseconds rounded = std::max<std::int64_t>((*time + 490ms) / 500ms, 0) * 500ms + 20ms;
    testing::command_args shorten{"EVAL", shorten_expiries, "0", std::to_string(rounded.count()), setup_.permits};
    shorten.insert(shorten.end(), setup_.tickets.begin(), setup_.tickets.end());
    shared_.raw.checked_command(shorten);
    advance_virtual_clock(rounded);
    shared_.has_time_passed = true;
    for (const auto& client : workers_)
        client->on_time_passed();
}

std::optional<clock::duration> scheduler::time_until_first_timer() const {
    auto first = clock::time_point::max();
    for (const auto& client : workers_)
        if (client->is_alive() && !client->can(action::step)) first = std::min(first, client->wakes_at());
    return first == clock::time_point::max() ? std::nullopt : std::optional{first - virtual_now()};
}

std::optional<clock::duration> scheduler::time_until_first_expiry() {
    std::set<std::int64_t> times_left;
    for (const auto& lock : setup_.locks)
        times_left.insert(shared_.raw.pttl(lock));
    const auto holders = shared_.raw.checked_command({"ZRANGE", setup_.permits, "0", "-1", "WITHSCORES"});
    for (std::size_t index = 1; index < holders.size(); index += 2)
        times_left.insert(std::stoll(holders[index].text) - server_time_ms);
    const auto first = times_left.lower_bound(0);
    return first == times_left.end() ? std::nullopt : std::optional<clock::duration>{milliseconds{*first}};
}

// Runs the remaining waiters to completion without branching.
void scheduler::let_waiters_finish() {
    for (std::size_t count = 0; count < longest_schedule && !shared_.holders.violation(); ++count) {
        if (const auto possible = steps(); !possible.empty()) perform(possible.front());
        else if (const auto time = time_until_first_timer())
            pass_time(std::max<clock::duration>(*time, 2s), "timers fire");
        else return;
    }
    shared_.holders.report("a waiter never acquires the lock");
}

void scheduler::check_final_state() {
    if (setup_.violation_at_end)
        if (const auto violation = setup_.violation_at_end(shared_.raw); !violation.empty())
            shared_.holders.report(violation);
    if (!has_occurred({action::crash}) && !shared_.in_doubt && setup_.is_free)
        for (const auto& client : workers_)
            if (!setup_.is_free(shared_.raw, client->number()))
                shared_.holders.report("the lock is still held after all clients have finished");
    for (const auto& key : shared_.raw.checked_command({"EVAL", keys_without_ttl, "0"}).items)
        if (std::ranges::count(setup_.has_no_ttl, key.text) == 0)
            shared_.holders.report(key.text + " has no TTL, and no client is left that could delete it");
}

}  // namespace tranca::interleave
