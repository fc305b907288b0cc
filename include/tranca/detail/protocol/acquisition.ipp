#include <tranca/detail/protocol/acquisition.hpp>

#include <utility>

#include <fmt/format.h>

namespace tranca::detail {

using namespace std::chrono_literals;

constexpr unsigned max_late_grants = 3;

std::int64_t result_of(const reply_view& received) {
    const bool is_array = received.what() == reply_view::kind::array;
    std::int64_t smallest = 1;
    for (std::size_t i = 0; i < (is_array ? received.size() : 1); ++i) {
        const auto result = is_array ? received[i].integer() : received.integer();
        if (result < -1 || result > 1) throw error(errc::protocol, "expected 1, 0 or -1");
        smallest = std::min(smallest, result);
    }
    if (is_array && received.size() == 0) throw error(errc::protocol, "no result");
    return smallest;
}

request sleep_on(std::string_view wake_list, milliseconds time) {
    return request{"BLPOP", wake_list, fmt::format("{}.{:03}", time.count() / 1'000, time.count() % 1'000)};
}

double jitter_of(const token& owner) {
    unsigned number = 0;
    std::from_chars(&owner.text()[token::size - 2], owner.text().data() + token::size, number, 16);
    return number / 255.0;
}

action acquisition::start(clock::time_point now) {
    begun_ = now;
    reply_deadline_ = deadline_after(rules_.command_timeout, std::max(now, deadline_));
    if (now < deadline_ && (rules_.is_contended || !lock_.has_plain_attempt())) next_attempt_ = attempt::waiting;
    return send_attempt(now);
}

// Releases all that the server may hold for this acquisition.
request acquisition::releases() const {
    auto all = with_text_if_needed(lock_.release(owner_, {}));
    for (const auto& each : previous_owners_)
        all.add_request(with_text_if_needed(lock_.release(each, {})));
    return all;
}

action acquisition::send_attempt(clock::time_point now) {
    state_ = state::asking;
    const bool releases_first = must_release_ && !lock_.is_idempotent();
    auto all = releases_first ? releases() : request{};
    replies_before_attempt_ = all.size();
    auto asking = with_text_if_needed(lock_.acquire(owner_, next_attempt_));
    if (releases_first) all.add_request(asking);
    else all = std::move(asking);
    return send(std::move(all), now, std::min(now + rules_.command_timeout, reply_deadline_));
}

action acquisition::send(request commands, clock::time_point now, clock::time_point until) {
    sent_ = now;
    const bool keeps_failing = retries_.failures > 1 && state_ == state::asking && !is_over(now);
    return exchange{std::move(commands), until, std::exchange(next_connection_, connection_choice::current),
                    keeps_failing};
}

action acquisition::on_replies(const std::vector<reply>& replies, clock::time_point now) {
    retries_.was_reached = true;
    was_refused_ = false;
    last_failure_.reset();
    if (const auto failed = std::ranges::find_if(replies, &reply::is_error); failed != replies.end()) {
        if (!was_blpop_redirected(replies)) return on_error_reply(replies, *failed, now);
        state_ = state::asking;
        must_poll_ = has_paused_ = true;
    }
    needs_script_text_ = false;
    retries_.on_success();
    must_release_ = false;
    previous_owners_.clear();
    if (state_ == state::cleaning_up) return ended{std::move(final_failure_)};
    try {
        return on_results(replies, now);
    } catch (const error& failure) {
        must_release_ = is_unreadable(failure.reason());
        return fail(failure, now);
    }
}

// True if BLPOP got ASK but the attempt behind it was executed: the wake list has migrated before the lock's key.
bool acquisition::was_blpop_redirected(const std::vector<reply>& replies) const {
    if (state_ != state::asleep || replies.size() == replies_before_attempt_) return false;
    return is_migrating(reason_in(replies[replies_before_sleep()])) &&
           std::ranges::none_of(std::span{replies}.subspan(replies_before_attempt_), &reply::is_error);
}

// True if a command of the attempt succeeded, or if BLPOP took a wake-up. A release then undoes the attempt and wakes the next waiter.
bool acquisition::has_run_in_part(std::span<const reply> replies) const {
    if (state_ != state::asking && state_ != state::asleep) return false;
    if (is_asleep() && replies[replies_before_sleep()].what() == reply_view::kind::array) return true;
    return !std::ranges::all_of(replies.subspan(replies_before_attempt_), &reply::is_error);
}

action acquisition::on_error_reply(const std::vector<reply>& replies, const reply& failed, clock::time_point now) {
    // After a redirect, prefer the last command's error: the driver follows only that command's redirect.
    const auto& why = is_redirect(reason_in(failed)) && replies.back().is_error() ? replies.back() : failed;
    const auto next_step = remedy_for(reason_in(why));
    // A script that fails with a final error may already have written.
    if (has_run_in_part(replies) || next_step == remedy::give_up) must_release_ = true;
    if (next_step != remedy::send_script || needs_script_text_)
        return on_failure({reason_in(why), printable(why.text(), 500)}, now);
    needs_script_text_ = true;
    if (state_ == state::cleaning_up) return clean_up(std::move(final_failure_), now);
    return state_ == state::extending ? extend(now) : send_attempt(now);
}

action acquisition::on_results(const std::vector<reply>& replies, clock::time_point now) {
    if (state_ == state::confirming) return on_acknowledged(replies.front(), now);
    if (state_ == state::extending) {
        if (result_of(replies.front()) != 1) return send_attempt(now);  // it has expired meanwhile
        granted_.sent = sent_;
        return wait_for_replicas(now);
    }
    if (state_ == state::asleep) {
        const auto& woken = replies[replies_before_sleep()];
        was_woken_ = !woken.is_nil();
        has_paused_ = false;
        if (was_woken_ && woken.what() != reply_view::kind::array) throw error(errc::protocol, "not a reply to BLPOP");
    }
    if (replies.size() == replies_before_attempt_) return send_attempt(now);  // only BLPOP was sent
    auto result = lock_.read(std::span{replies}.subspan(replies_before_attempt_));
    if (const auto* const why = std::get_if<refusal>(&result)) return on_refusal(*why, now);
    if (std::holds_alternative<incomplete>(result)) {
        must_release_ = true;
        next_attempt_ = attempt::waiting;
        return send_attempt(now);
    }
    granted_ = {std::move(std::get<grant>(result)), sent_};
    if (!is_asleep() || now - sent_ <= rules_.lease.ttl() / 4) return wait_for_replicas(now);
    if (!may_run_late_) return extend(now);  // the lease counts from before the sleep
    // The key may have expired, and a late attempt may have set it again. An extension would then confirm an outdated fence.
    must_release_ = true;
    return send_attempt(now);
}

action acquisition::extend(clock::time_point now) {
    state_ = state::extending;
    must_release_ = true;
    return send(with_text_if_needed(lock_.extend(owner_, granted_, rules_.lease.ttl())), now,
                std::min(now + rules_.command_timeout, reply_deadline_));
}

action acquisition::on_refusal(const refusal& why, clock::time_point now) {
    was_refused_ = true;
    if (now < rules_.lease.safe_until(sent_)) late_grants_ = 0;
    if (next_attempt_ != attempt::first) has_queued_ = lock_.queues_on_server();
    if (is_over(now)) {
        const bool must_wake_another = why.wake_another && was_woken_;  // the cleanup release wakes it
        return has_queued_ || must_wake_another ? clean_up(std::nullopt, now) : action{ended{}};
    }
    if (next_attempt_ == attempt::first) {  // the waiters flag is not set yet
        next_attempt_ = attempt::waiting;
        return send_attempt(now);
    }
    return wait_for_release(why, now);
}

action acquisition::wait_for_release(const refusal& why, clock::time_point now) {
    const auto list = lock_.wake_list(owner_, why);
    const auto longest_sleep = std::chrono::floor<milliseconds>(lock_.longest_sleep(now - begun_));
    const clock::duration left = deadline_ - now;
    const auto jitter = milliseconds{static_cast<milliseconds::rep>(10 * jitter_of(owner_))};
    const auto lease_left =
        why.retry_after < longest_sleep ? std::max(why.retry_after, 0ms) + 1ms + jitter : longest_sleep;
    const auto before_deadline = std::chrono::floor<milliseconds>(left) - server_timer_precision;
    const auto time = std::min({lease_left, longest_sleep, before_deadline});
    if (time < server_timer_precision || must_poll_) {
        state_ = state::pausing;
        const clock::duration poll_interval = std::min(lease_left, 5ms + jitter);
        return pause{poll_interval < left ? now + poll_interval : deadline_};
    }
    state_ = state::asleep;
    request all;
    // Not twice in a row: if nobody else sleeps, our own BLPOP receives what we pushed.
    wakes_another_ = why.wake_another && was_woken_ && !wakes_another_;
    if (wakes_another_) all.add("LPUSH", slept_on_, 1).add("PEXPIRE", slept_on_, 2'000);
    all.add_request(sleep_on(list, time));
    slept_on_ = list;
    replies_before_attempt_ = all.size();
    next_attempt_ = attempt::after_sleep;
    if (!lock_.waits_for_blpop_reply()) all.add_request(with_text_if_needed(lock_.acquire(owner_, next_attempt_)));
    return send(std::move(all), now, now + time + server_timer_precision + rules_.command_timeout);
}

action acquisition::wait_for_replicas(clock::time_point now) {
    const auto& wanted = rules_.replicas;
    if (!wanted.wanted()) return grant_if_in_time(now);
    state_ = state::confirming;
    must_release_ = true;
    request wait = wanted.on_disk ? request{"WAITAOF", 1, wanted.count, wanted.within}
                                  : request{"WAIT", wanted.count, wanted.within};
    return exchange{std::move(wait), now + wanted.within + rules_.command_timeout, connection_choice::current_or_fail};
}

action acquisition::on_acknowledged(const reply& copies, clock::time_point now) {
    const auto& wanted = rules_.replicas;
    granted_.replicas = wanted.on_disk ? copies[1].integer() : copies.integer();
    const bool lacks_disk = wanted.on_disk && copies[0].integer() < 1;
    if (!lacks_disk && granted_.replicas >= wanted.count) return grant_if_in_time(now);
    must_release_ = true;
    return fail(error(errc::too_few_replicas, fmt::format("{}{} of {} replicas acknowledged it within {} ms",
                                                          lacks_disk ? "not on the server's disk, and " : "",
                                                          granted_.replicas, wanted.count, wanted.within.count())),
                now);
}

action acquisition::grant_if_in_time(clock::time_point now) {
    if (now < rules_.lease.safe_until(granted_.sent)) return std::move(granted_);
    must_release_ = true;  // it is released with the next write
    if (++late_grants_ < max_late_grants && !is_over(now)) return send_attempt(now);
    return fail(rules_.lease.late_grant(now - granted_.sent), now);
}

action acquisition::on_failure(const error& failure, clock::time_point now) {
    record_failure(failure);
    const auto retry_at = retries_.on_failure(failure.reason(), now);
    // The driver reports last_failure_ to the local queue. Omit a failure that is retried at once.
    last_failure_ = retry_at == now ? std::nullopt : std::optional{failure};
    if (state_ == state::cleaning_up) {  // retries only redirects; otherwise the driver releases in the background
        if (is_redirect(failure.reason()) && retry_at == now) return clean_up(std::move(final_failure_), now);
        return ended{final_failure_.value_or(failure).in_doubt_if(true)};
    }
    if (retry_at) return retry(failure, *retry_at, now);
    const bool has_time_to_clean_up = now < reply_deadline_;
    return has_time_to_clean_up ? fail(failure, now) : ended{failure.in_doubt_if(must_release_ || has_queued_)};
}

// Records what the next request must do differently.
void acquisition::record_failure(const error& failure) {
    const auto reason = failure.reason();
    was_refused_ = false;
    const bool has_only_slept = is_asleep() && lock_.waits_for_blpop_reply();  // a release would remove its queue entry
    if (failure.in_doubt() && !has_only_slept) must_release_ = may_run_late_ = true;
    if (remedy_for(reason) == remedy::reconnect || is_redirect(reason)) next_connection_ = connection_choice::other;
    // During a migration use the script, which fails until all its keys have moved. Plain commands could duplicate a key.
    if (is_migrating(reason) && lock_.has_plain_attempt()) next_attempt_ = std::max(next_attempt_, attempt::waiting);
}

action acquisition::retry(const error& failure, clock::time_point when, clock::time_point now) {
    const bool has_sent_release = state_ == state::asking && replies_before_attempt_ > 0;
    if (has_sent_release && failure.in_doubt()) {  // the release may arrive late and free our next grant
        if (!rules_.may_change_token) return ended{failure};
        add_unconfirmed(previous_owners_, owner_);
        owner_ = owner_.successor();
    }
    if (when == now) return send_attempt(now);
    state_ = state::pausing;
    return pause{when};
}

action acquisition::on_timer(clock::time_point now) {
    has_paused_ = true;
    must_poll_ = false;
    return send_attempt(now);
}

action acquisition::on_cancel(clock::time_point now) {
    if (state_ == state::pausing && !must_release_ && !has_queued_ && !was_woken_) return ended{};
    if (state_ != state::pausing) next_connection_ = connection_choice::other;  // the old one has a pending request
    return clean_up(std::nullopt, now);
}

action acquisition::fail(const error& failure, clock::time_point now) {
    return must_release_ || has_queued_ ? clean_up(failure, now) : action{ended{failure}};
}

action acquisition::clean_up(std::optional<error> failure, clock::time_point now) {
    state_ = state::cleaning_up;
    final_failure_ = std::move(failure);
    const auto until = now + std::min(rules_.command_timeout / 4, 250ms);
    return send(releases(), now, now < reply_deadline_ ? std::min(until, reply_deadline_) : until);
}

}  // namespace tranca::detail
