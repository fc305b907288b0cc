#include <tranca/managed/detail/protocol/quorum_acquisition.hpp>

#include <cassert>
#include <numeric>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

quorum_step quorum_acquisition::start(bool was_contended) const {
    if (was_contended && begun_ < settings_.deadline) return {quorum_step::kind::rank_masters};
    return {.type = quorum_step::kind::try_all, .is_plain = true};
}

quorum_step quorum_acquisition::on_attempt(const std::optional<error>& failure, votes replies, clock::time_point now) {
    assert(replies.size() == settings_.masters);
    if (is_majority(std::ranges::count(replies, quorum_vote::kind::granted, &quorum_vote::type))) {
        const bool has_fence = is_majority(std::ranges::count_if(replies, &quorum_vote::has_stored_fence));
        return {has_fence ? quorum_step::kind::acquired : quorum_step::kind::raise_fence};
    }
    if (failure && !is_majority(std::ranges::count_if(replies, &quorum_vote::has_replied))) throw *failure;
    if (std::ranges::any_of(replies, &quorum_vote::has_overtaken)) {
        ++reorder_retries_;
        if (reorder_retries_ <= max_overtakings) return {quorum_step::kind::try_all};
    }
    if (now >= settings_.deadline) return {quorum_step::kind::busy};
    retries_.on_success();
    return {is_first_in_line_ ? quorum_step::kind::collect_votes : quorum_step::kind::rank_masters};
}

quorum_step quorum_acquisition::on_all_votes(votes replies, clock::time_point now) const {
    assert(is_first_in_line_ && replies.size() == settings_.masters);
    quorum_step next{quorum_step::kind::await_notification, next_attempt_at(now)};
    const auto keeps_until = keeps_minority_until(replies);
    for (std::size_t master = 0; master < replies.size(); ++master) {
        if (replies[master].type == quorum_vote::kind::busy) {
            const auto interval = time_until_next_poll(replies[master].reason, settings_.ttl, now - begun_);
            next.until = std::min(next.until, now + interval);
        } else if (now < keeps_until) {
            next.until = std::min(next.until, keeps_until);
        } else {
            next.release.push_back(master);
        }
    }
    return next;
}

quorum_step quorum_acquisition::on_ranks(std::span<const std::string> ranks, votes replies, clock::time_point now) {
    assert(!is_first_in_line_ && ranks.size() == settings_.masters && replies.size() == settings_.masters);
    order_ = all_masters();
    std::erase_if(order_, [&](std::size_t master) { return ranks[master].empty(); });
    std::ranges::sort(order_, {}, [&](std::size_t master) { return std::string_view{ranks[master]}; });
    const auto first_busy = std::ranges::find_if(order_, [&](std::size_t master) {
        return replies[master].type == quorum_vote::kind::busy || replies[master].type == quorum_vote::kind::not_sent;
    });
    if (first_busy == order_.end()) return {quorum_step::kind::pause, end_of_short_pause(now), all_masters()};
    quorum_step next{quorum_step::kind::wait_in_queue, next_attempt_at(now), all_masters(), *first_busy};
    std::erase(next.release, *first_busy);
    return next;
}

quorum_step quorum_acquisition::on_queue_result(queue_result result, clock::time_point now) {
    if (result == queue_result::failed) return {quorum_step::kind::pause, end_of_short_pause(now)};
    is_first_in_line_ = result == queue_result::handed_over;
    return on_wake(result != queue_result::still_busy, now);
}

quorum_step quorum_acquisition::on_wake(bool was_notified, clock::time_point now) {
    if (was_notified) handed_over_at_ = now;
    return {quorum_step::kind::try_all};
}

quorum_step quorum_acquisition::on_failure(const error& failure, bool was_reached, clock::time_point now) {
    is_in_doubt_ = is_in_doubt_ || failure.in_doubt();
    if (failure.reason() == errc::timeout) {
        const auto longest = std::min(settings_.command_timeout, settings_.ttl / 4);
        widened_timeout_ = std::max(widened_timeout_, std::min(2 * widened_timeout_, longest));
    }
    const auto retry_at = retries_.on_failure(failure.reason(), was_reached, now);
    if (!retry_at) throw in_doubt_if(failure, is_in_doubt_);
    return {quorum_step::kind::pause, *retry_at, all_masters()};
}

bool quorum_acquisition::has_missed_notification(clock::time_point now) const noexcept {
    return !order_.empty() && now - handed_over_at_ > 2 * widened_timeout_;
}

milliseconds quorum_acquisition::reply_timeout(clock::time_point now) const noexcept {
    const auto time_left = ceil_milliseconds(std::max(settings_.deadline, begun_) - now);
    return std::clamp(time_left, settings_.reply_timeout, widened_timeout_);
}

bool quorum_acquisition::is_majority(std::ptrdiff_t count) const noexcept {
    return std::cmp_greater(count, settings_.masters / 2);
}

std::vector<std::size_t> quorum_acquisition::all_masters() const {
    std::vector<std::size_t> masters(settings_.masters);
    std::iota(masters.begin(), masters.end(), std::size_t{0});
    return masters;
}

// A waiter tries all masters at growing intervals, in case the one that it waits on has a stale key.
clock::time_point quorum_acquisition::next_attempt_at(clock::time_point now) const noexcept {
    constexpr milliseconds shortest{250};
    const auto longest = std::min<clock::duration>(3s, clock::duration{settings_.ttl} / 3);
    return std::min(settings_.deadline, now + std::min(std::max<clock::duration>(now - begun_, shortest), longest));
}

clock::time_point quorum_acquisition::end_of_short_pause(clock::time_point now) const noexcept {
    return std::min(settings_.deadline, now + ceil_milliseconds(retry_delay(errc::try_again) * (1 + settings_.jitter)));
}

clock::time_point quorum_acquisition::keeps_minority_until(votes replies) const noexcept {
    const auto first = std::ranges::find_if(order_, [&](std::size_t master) { return replies[master].has_replied(); });
    const bool has_first = first != order_.end() && replies[*first].type == quorum_vote::kind::granted;
    const clock::duration longest = std::min(2 * widened_timeout_, settings_.ttl / 10);
    return handed_over_at_ + (has_first ? longest : longest / 8);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
