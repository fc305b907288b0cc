#include "interleave/scheduler.hpp"

#include <sys/socket.h>

namespace tranca::interleave {

namespace {

using kind = choice::kind;

constexpr std::string_view symbols = " ~^>!.?*&xf";  // in the order of choice::kind

constexpr int fault_budget::*budgets[choice::kinds]{nullptr,
                                                    &fault_budget::lost_replies,
                                                    &fault_budget::lost_requests,
                                                    &fault_budget::late_replies,
                                                    &fault_budget::crashes,
                                                    &fault_budget::timers,
                                                    &fault_budget::stops,
                                                    &fault_budget::freezes,
                                                    &fault_budget::pairs,
                                                    &fault_budget::expiries,
                                                    &fault_budget::script_flushes};

constexpr std::size_t longest = 200;  // in steps; more is a client that never ends

}  // namespace

std::string text(const choice& one) {
    const auto symbol = symbols[static_cast<std::size_t>(one.what)];
    if (!one.is_of_client()) return {symbol};
    std::string made{static_cast<char>('A' + one.client)};
    if (one.what != kind::step) made += symbol;
    if (one.what == kind::pair) made += static_cast<char>('A' + one.other);
    return made;
}

std::string text(const choices& all) {
    std::string made;
    for (const auto& one : all)
        made += (made.empty() ? "" : " ") + text(one);
    return made;
}

scheduler::scheduler(testing::redis_server& server, const scenario& what)
    : server_(server),
      what_(what),
      all_{.what = what,
           .raw = testing::raw_client{server.unix_socket()},
           .holders = {what.clients.size(), what.limit}} {
    for (std::size_t i = 0; i < what.clients.size(); ++i)
        workers_.push_back(std::make_unique<worker>(all_, i, server.unix_url()));
    load_all_scripts(all_.raw);
    install(this);
}

scheduler::~scheduler() {
    abort_all();
    install(nullptr);
}

void scheduler::abort_all() noexcept {
    for (const auto& each : workers_) {
        each->request_stop();
        each->thread.abort();
    }
}

void scheduler::before_send(detail::connection& redis, const request& commands) {
    auto* const here = stepped_thread::current();
    if (here == nullptr && std::this_thread::get_id() == thread_) return;
    // The client's own thread repeats releases in the background, which no schedule knows of.
    if (here == nullptr) throw error(errc::forked, "a test lets nothing be sent in the background");
    const bool is_seen_by_others = commands.bytes().find("\r\nINFO\r\n") == std::string_view::npos;  // not CLIENT INFO
    if (is_seen_by_others || here->is_aborted()) here->stop_before_send(redis, commands.bytes());
}

void scheduler::after_send(detail::connection&) {
    if (auto* const here = stepped_thread::current()) here->stop_after_send();
}

void scheduler::before_wait(detail::connection& redis) noexcept {
    if (auto* const here = stepped_thread::current()) here->stop_asleep(redis);
}

outcome scheduler::run(const chooser& choose, bool draws) {
    begin(draws);
    while (!all_.holders.flaw() && !now_.is_void) {
        look_for_replies();
        if (only_sleepers_and_holders_are_left()) check_sleepers();
        const auto all = possible();
        if (all.empty() || all_.holders.flaw()) break;
        const auto& next = all.at(choose(all));
        now_.made.push_back(next);
        make(next);
        if (now_.made.size() > longest) all_.holders.report("it never ends");
    }
    if (!all_.holders.flaw() && !now_.is_void) finish();
    now_.flaw = all_.holders.flaw();
    abort_all();
    if (all_.picture) now_.picture = all_.picture->text();
    return now_;
}

void scheduler::begin(bool draws) {
    // Costs half of FLUSHALL, which returns memory to the system.
    static const std::string delete_all =
        "local all = redis.call('KEYS', '*') if #all > 0 then redis.call('DEL', unpack(all)) end";
    all_.raw.must({"EVAL", delete_all, "0"});
    if (used(kind::script_flush) > 0) load_all_scripts(all_.raw);
    if (what_.prepare) what_.prepare();
    now_ = {};
    used_ = {};
    wake_up_may_be_lost_ = all_.in_doubt = false;
    all_.clock_reads = 0;
    all_.holders = {what_.clients.size(), what_.limit};
    all_.picture.reset();
    if (draws) all_.picture.emplace(workers_.size());
    for (std::size_t i = 0; i < workers_.size(); ++i)
        workers_[i]->start(what_.clients[i]);
}

// The server executes commands in the order in which they arrive, but may write the reply to the last one first: hence two.
void scheduler::wait_for_replies() {
    all_.raw.must({"PING"});
    all_.raw.must({"PING"});
}

void scheduler::look_for_replies() {
    if (std::ranges::none_of(workers_, [](const auto& each) { return each->has_slept(); })) return;
    wait_for_replies();
    for (const auto& each : workers_)
        each->look_for_reply();
}

bool scheduler::may(kind what) const {
    const auto index = static_cast<std::size_t>(what);
    return std::accumulate(used_.begin(), used_.end(), 0) < what_.faults.together &&
           used_[index] < what_.faults.*budgets[index];
}

// First that the same client goes on: the first schedules are the plain ones.
choices scheduler::possible() const {
    choices found;
    const auto last = now_.made.empty() ? 0 : now_.made.back().client;
    for (std::size_t i = 0; i <= workers_.size(); ++i) {
        const auto client = i == 0 ? last : i - 1;
        if ((i > 0 && client == last) || !workers_[client]->can_go_on()) continue;
        const bool is_like_another =
            what_.alike && client > 0 && !workers_[client]->has_begun() && !workers_[client - 1]->has_begun();
        if (!is_like_another) found.push_back({kind::step, client});
    }
    if (found.empty()) return {};
    if (may(kind::lost_reply))
        for (const auto& step : choices{found})
            found.push_back({kind::lost_reply, step.client});
    for (const auto& each : workers_)
        if (each->lives()) add_faults(*each, found);
    if (now_.made.empty()) return found;
    for (const auto what : {kind::expiry, kind::script_flush})
        if (may(what)) found.push_back({what});
    return found;
}

void scheduler::add_faults(const worker& who, choices& found) const {
    const auto add_if = [&](kind what, bool is_possible) {
        if (is_possible && may(what)) found.push_back({what, who.number()});
    };
    // Before a request, when exactly a client crashed makes no difference: it is taken for right after its last step.
    const bool has_just_stepped =
        !now_.made.empty() && now_.made.back().is_of_client() && now_.made.back().client == who.number();
    add_if(kind::crash, has_just_stepped || who.has_slept());
    add_if(kind::lost_request, who.is_sending());
    add_if(kind::late_reply, who.is_sending() && !outlasts(who));
    add_if(kind::stop, who.is_asleep() || (who.has_slept() && what_.stops_when_woken));
    add_if(kind::lost_reply, who.is_asleep());
    add_if(kind::timer, who.is_asleep());
    add_if(kind::freeze, who.is_asleep());
    const bool somebody_sleeps = std::ranges::any_of(workers_, [](const auto& each) { return each->is_asleep(); });
    if (!somebody_sleeps || !who.is_sending() || !may(kind::pair)) return;
    for (const auto& other : workers_)
        if (other->number() != who.number() && (other->is_sending() || (other->is_asleep() && what_.faults.stops > 0)))
            found.push_back({kind::pair, who.number(), other->number()});
}

void scheduler::make(const choice& next) {
    if (next.what != kind::step) ++used(next.what);
    auto& who = *workers_[next.client];
    switch (next.what) {
    case kind::step:
        if (who.is_at(stepped_thread::stop::before_reply)) return who.thread.go_on();
        return who.has_slept() ? end_sleep(who, next.what) : step(who);
    case kind::lost_reply: return who.has_slept() ? end_sleep(who, next.what) : lose_reply(who);
    case kind::lost_request: return lose_request(who);
    case kind::late_reply: return reply_late(who);
    case kind::crash:
    case kind::freeze: return end(who, next.what);
    case kind::timer:
    case kind::stop: return end_sleep(who, next.what);
    case kind::pair: return send_pair(who, *workers_[next.other]);
    case kind::expiry:
        remark("TIME PASSES: a lease ends");
        now_.is_void = !end_leases();
        wake_up_may_be_lost_ = true;
        return;
    case kind::script_flush: remark("SCRIPT FLUSH"); all_.raw.must({"SCRIPT", "FLUSH"});
    }
}

void scheduler::remark(const std::string& text) {
    if (all_.picture) all_.picture->add_remark(text);
}

void scheduler::step(worker& who, const char* remark) {
    if (all_.picture) all_.picture->add_request(who.number(), who.thread.bytes(), remark);
    who.before_step();
    who.thread.go_on();
}

void scheduler::lose_reply(worker& who) {
    if (all_.picture) all_.picture->add_request(who.number(), who.thread.bytes(), " ~ no reply");
    who.before_step();
    who.on_lost_reply();
    who.thread.only_send();
    if (!who.is_at(stepped_thread::stop::before_reply)) return;  // its connection was closed before
    wait_for_replies();
    who.thread.break_connection();
    who.thread.go_on();
}

void scheduler::send_pair(worker& first, worker& second) {
    remark("both at once:");
    server_.freeze();
    const bool second_sends = second.is_sending();
    for (auto* const each : {&first, &second}) {
        if (!each->is_sending()) {
            end_sleep(*each, kind::stop);
            continue;
        }
        if (all_.picture) all_.picture->add_request(each->number(), each->thread.bytes());
        each->before_step();
        each->thread.only_send();
    }
    server_.resume();
    first.thread.go_on();
    if (second_sends) second.thread.go_on();
}

void scheduler::lose_request(worker& who) {
    who.on_lost_reply();
    ::shutdown(who.thread.connection().descriptor(), SHUT_RDWR);
    step(who, " ~ its connection breaks before that");
}

// Here time does pass, so that the client's clock goes on as well as the server's.
void scheduler::reply_late(worker& who) {
    if (all_.picture)
        all_.picture->add_request(who.number(), who.thread.bytes(), " ~ the reply comes when a lease has ended");
    who.before_step();
    who.on_lost_reply();
    who.thread.only_send();
    wait_for_replies();
    std::this_thread::sleep_for(what_.span + std::chrono::milliseconds{2});  // the server counts in whole ones
    wake_up_may_be_lost_ = true;
}

void scheduler::end(worker& who, kind how) {
    who.note(how == kind::crash ? "CRASHES" : "FREEZES");
    wake_up_may_be_lost_ = wake_up_may_be_lost_ || !all_.holders.is_holder(who.number());
    // Its system closes its connections. Where it does not sleep, the server learns nothing from that.
    if (how == kind::crash && who.has_slept()) ::shutdown(who.thread.connection().descriptor(), SHUT_RDWR);
    who.crash();
}

void scheduler::end_sleep(worker& who, kind how) {
    who.note(how == kind::timer        ? "(its timer fires)"
             : how == kind::stop       ? "(gets a stop request)"
             : how == kind::lost_reply ? "(its connection breaks)"
                                       : "(is woken)");
    who.before_step();
    if (how == kind::stop) who.request_stop();
    if (how == kind::lost_reply) {
        who.on_lost_reply();
        who.thread.break_connection();
    }
    // The timer is the server's, which then executes what was sent behind the BLPOP.
    if (how == kind::timer) all_.raw.must({"CLIENT", "UNBLOCK", std::to_string(who.thread.connection().id()->number)});
    who.thread.go_on();
}

bool scheduler::outlasts(const worker& who) const {
    return !what_.ttls.empty() && what_.ttls[who.number()] > what_.span;
}

// All locks that end within the span, and the first holder of each set. False: there is none.
bool scheduler::end_leases() {
    auto& raw = all_.raw;
    std::vector<std::string> owners;
    for (const auto& lock : what_.locks) {
        const auto left = raw.pttl(lock);
        if (left < 0 || left > what_.span.count()) continue;
        owners.push_back(raw.get(lock).value_or(""));
        raw.del(lock);
    }
    for (const auto& set : what_.permits) {
        const auto first = raw.must({"ZRANGEBYSCORE", set, "2", "+inf", "LIMIT", "0", "1"});
        if (first.size() == 0) continue;
        owners.push_back(first[0].text);
        raw.must({"ZADD", set, "1", first[0].text});  // it stays until somebody removes it
    }
    for (const auto& owner : owners)
        for (const auto& each : workers_)
            if (!outlasts(*each)) each->on_lease_end(owner.substr(0, 32));
    return !owners.empty();
}

bool scheduler::only_sleepers_and_holders_are_left() const {
    return std::ranges::all_of(workers_, [&](const auto& each) {
        return !each->lives() || each->is_asleep() || (each->is_sending() && all_.holders.is_holder(each->number()));
    });
}

void scheduler::check_sleepers() {
    if (wake_up_may_be_lost_ || all_.in_doubt || !what_.is_free) return;
    for (const auto& each : workers_)
        if (each->is_asleep() && what_.is_free(all_.raw, each->number(), all_.holders.is_holder(each->number())))
            all_.holders.report(each->letter() + " sleeps while it is free");
}

void scheduler::finish() {
    check_sleepers();
    const bool all_lived = used(kind::crash) + used(kind::freeze) == 0;
    const bool somebody_sleeps = std::ranges::any_of(workers_, [](const auto& each) { return each->is_asleep(); });
    if (all_lived && !wake_up_may_be_lost_ && !all_.in_doubt && somebody_sleeps)
        all_.holders.report("somebody sleeps, and nobody is left to wait for");
    if (!all_.holders.flaw()) let_time_pass();
    if (!all_.holders.flaw()) check_what_is_left();
}

void scheduler::let_time_pass() {
    const auto sleeps = [](const auto& each) { return each->is_asleep(); };
    for (std::size_t steps = 0; steps < longest; ++steps) {
        look_for_replies();
        const auto next = std::ranges::find_if(workers_, [](const auto& each) { return each->can_go_on(); });
        if (next != workers_.end()) {
            make({kind::step, (*next)->number()});
            continue;
        }
        const auto sleeper = std::ranges::find_if(workers_, sleeps);
        if (sleeper == workers_.end()) return;
        remark("TIME PASSES: all leases end");
        while (end_leases()) {
        }
        for (const auto& reservation : what_.reservations)
            all_.raw.del(reservation);
        end_sleep(**sleeper, kind::timer);
    }
    all_.holders.report("a waiter never gets it, whatever time passes");
}

void scheduler::check_what_is_left() {
    if (what_.flaw_at_end)
        if (const auto flaw = what_.flaw_at_end(all_.raw); !flaw.empty()) all_.holders.report(flaw);
    if (used(kind::crash) + used(kind::freeze) == 0 && !all_.in_doubt && what_.is_free)
        for (const auto& each : workers_)
            if (!what_.is_free(all_.raw, each->number(), false))
                all_.holders.report("it is held, and everybody has gone");
    static const std::string without_ttl =
        "local found = {} for _, key in ipairs(redis.call('KEYS', '*')) do "
        "if redis.call('PTTL', key) == -1 then found[#found + 1] = key end end return found";
    for (const auto& key : all_.raw.must({"EVAL", without_ttl, "0"}).items)
        if (std::ranges::find(what_.has_no_ttl, key.text) == what_.has_no_ttl.end())
            all_.holders.report(key.text + " has no ttl, and nobody is there who could delete it");
}

}  // namespace tranca::interleave
