#include <tranca/managed/detail/net/pipeline.hpp>

#include <cassert>
#include <utility>

#include <tranca/managed/detail/protocol/script.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

// Bounds the delay of a renewal, which bypasses the queue but is still executed after the calls in flight.
constexpr std::size_t max_in_flight = 256;

// Large batches are written in chunks, so that the server can work on one while the next is prepared.
constexpr std::size_t bytes_per_write = 64 * 1'024;

static std::uint64_t new_connection_id() noexcept {
    static std::atomic<std::uint64_t> last = 0;
    return ++last;
}

void pipeline::add(call_list& from, clock::time_point now) noexcept {
    close_if_stale(now);
    auto& added = from.front();
    added.server_ = address_;
    may_block_ = added.options_.may_block;
    has_first_attempt_ = has_first_attempt_ || (!added.options_.is_retry && added.failures_ == 0);
    if (added.options_.is_urgent) queued_.push_front(from.pop());
    else queued_.push(from.pop());
}

void pipeline::write(clock::time_point now, const std::shared_ptr<interrupt>& connected) {
    if (!connection_) connect(now, connected);
    if (!connection_) return;
    replace_if_due(now, connected);
    const auto in_flight_before = in_flight_.size();
    try {
        bool is_flushed = connection_->flush();
        while (is_flushed && can_write()) {
            write_queued(now);
            is_flushed = connection_->flush();
        }
    } catch (const error&) {
        read(now);  // Prefer the server's own error message, if it sent one before closing.
        throw;
    }
    if (in_flight_.size() > in_flight_before) start_timeouts(in_flight_before == 0);
}

// The clock is read after the write, so that an earlier pause of this process does not count against the server.
void pipeline::start_timeouts(bool was_idle) noexcept {
    const auto now = clock::now();
    if (was_idle) silent_since_ = now;
    if (pending_timeout_) short_deadline_ = std::min(short_deadline_, deadline_after(*pending_timeout_, now));
    pending_timeout_.reset();
}

// The check costs a system call, so it is skipped for a shared connection that has just replied.
void pipeline::close_if_stale(clock::time_point now) noexcept {
    if (!connection_ || !is_idle()) return;
    if (last_reply_at_ == clock::time_point{} || (!is_dedicated_ && now - last_reply_at_ < 1ms)) return;
    if (connection_->is_stale()) connection_.reset();
}

void pipeline::connect(clock::time_point now, const std::shared_ptr<interrupt>& connected) {
    replacement_.cancel();
    if (!connecting_ && !queued_.empty() && now >= next_connect())
        connecting_.emplace(
            [opener = connector_, server = *address_, role = role_] { return opener->open(server, role); }, connected);
    if (!connecting_ || !connecting_->is_done()) return;
    auto attempt = std::move(*connecting_);
    connecting_.reset();
    last_failed_connect_ = now;
    first_failed_connect_ = first_failed_connect_.value_or(now);
    connection_ = attempt.take();  // Throws if the attempt failed, which leaves the backoff state set.
    connection_id_ = new_connection_id();
    first_failed_connect_.reset();
    last_reply_at_ = {};
}

// The new connection takes over when no call is in flight, so that the order of the calls is kept.
void pipeline::replace_if_due(clock::time_point now, const std::shared_ptr<interrupt>& connected) {
    if (replacement_.is_due(*connection_, now))
        replacement_.start(
            [opener = connector_, server = *address_, role = role_] { return opener->open_replacement(server, role); },
            connected);
    if (!replacement_.is_done() || !in_flight_.empty()) return;
    replacement_.apply(*connection_, now);
    connection_id_ = new_connection_id();
}

// The backoff grows with the length of the outage.
clock::time_point pipeline::next_connect() const noexcept {
    if (!first_failed_connect_) return clock::time_point::min();
    const auto outage = last_failed_connect_ - *first_failed_connect_;
    return last_failed_connect_ + std::min<clock::duration>(outage / 4, has_first_attempt_ ? 20ms : 250ms);
}

bool pipeline::can_write() const noexcept {
    if (queued_.empty() || has_resends() || is_retired_ || replacement_.is_done()) return false;
    return in_flight_.size() < max_in_flight || queued_.front().options_.is_urgent;
}

void pipeline::write_queued(clock::time_point now) {
    for (std::size_t size = 0; size < bytes_per_write && can_write();) {
        auto& next = queued_.front();
        const bool has_begun = next.begin_write(now);
        if (!has_begun) {
            queued_.pop();
            continue;
        }
        next.connection_id_ = connection_id_;
        in_flight_.push(queued_.pop());
        const bool is_asking = next.redirect_ && next.redirect_->kind == redirect::kinds::ask;
        if (is_asking) connection_->queue(with_asking(next.commands_));
        else connection_->queue(next.commands_);
        const auto& limit = next.options_.timeout;
        if (limit && *limit < pending_timeout_.value_or(server_.command_timeout)) pending_timeout_ = limit;
        size += next.commands_.bytes().size();
    }
}

void pipeline::read(clock::time_point now) {
    assert(connection_);
    const bool has_read = connection_->read_available();
    if (has_read) {
        silent_since_ = now;
        short_deadline_ = clock::time_point::max();
    }
    while (auto received = connection_->next_reply()) {
        last_reply_at_ = now;
        has_replied_ = true;
        take_reply(std::move(*received));
    }
    const bool allows_long_reply = !in_flight_.empty() && in_flight_.front().options_.allows_long_replies;
    connection_->require_reply_below(allows_long_reply ? max_reply_size : max_lock_reply_size);
}

void pipeline::take_reply(owned_reply received) {
    if (received.is_error() && rejects_connection(received.text())) throw error_from_reply(received.text());
    if (in_flight_.empty()) throw error(errc::protocol, "received an unsolicited reply");
    auto& first = in_flight_.front();
    const bool is_asking = first.redirect_ && first.redirect_->kind == redirect::kinds::ask;
    const bool follows_an_asking = is_asking && (first.replies_.empty() || !is_transaction(first.commands_));
    has_read_asking_reply_ = follows_an_asking && !has_read_asking_reply_;
    if (has_read_asking_reply_) return;  // Discard the reply to ASKING.
    first.replies_.push_back(std::move(received));
    if (first.replies_.size() < first.commands_.size()) return;
    first.redirect_.reset();
    answered_.push(in_flight_.pop());
}

milliseconds pipeline::reply_timeout() const noexcept {
    return in_flight_.front().options_.timeout.value_or(server_.command_timeout);
}

void pipeline::require_progress(clock::time_point now) {
    const auto is_overdue = [&] { return !in_flight_.empty() && now >= reply_deadline(); };
    if (is_overdue()) read(now);
    if (!is_overdue()) return;
    // A short per-call timeout is reported as connection_lost, so that the other calls are retried immediately.
    if (reply_timeout() < server_.command_timeout || now >= short_deadline_)
        throw error(errc::connection_lost, "no reply in time for a renewal", effect::in_doubt);
    throw error(errc::timeout, "no reply in time", effect::in_doubt);
}

clock::time_point pipeline::reply_deadline() const noexcept {
    return std::min(deadline_after(reply_timeout(), silent_since_), short_deadline_);
}

clock::time_point pipeline::next_time() const noexcept {
    if (!connection_) return queued_.empty() || connecting_ ? clock::time_point::max() : next_connect();
    const auto next = replacement_.next_time(*connection_);
    if (!in_flight_.empty()) return std::min(next, reply_deadline());
    return queued_.empty() ? next : clock::time_point::min();
}

call_list pipeline::fail_all(const error& failure) noexcept {
    for (const auto* const calls : {&to_resend_, &in_flight_, &queued_})
        for (auto& failed : *calls) {
            failed.replies_.clear();
            failed.redirect_.reset();
            failed.set_failure(failure_of(failed, failure, calls == &in_flight_));
        }
    connection_.reset();
    pending_timeout_.reset();
    short_deadline_ = clock::time_point::max();
    is_retired_ = has_first_attempt_ = has_read_asking_reply_ = false;
    call_list result = std::move(to_resend_);
    result.append(in_flight_);
    result.append(queued_);
    return result;
}

error pipeline::failure_of(const call& failed, const error& failure, bool was_written) const noexcept try {
    if (!connection_) return not_in_doubt(failure);  // A connect error already names the server.
    const auto hint = has_replied_ ? "" : hint_for_no_reply(server_, failure.reason());
    const bool was_rejected = failure.reason() == errc::max_clients || failure.reason() == errc::authentication;
    return {failure.reason(),
            fmt::format("{} on {}: {}{}", failed.commands_.describe(), server_.printable(), failure.text(), hint),
            was_written && !was_rejected ? effect::in_doubt : effect::none};
} catch (const std::bad_alloc&) {
    return no_memory();
}

void pipeline::return_if_drained(call_list& to) noexcept {
    if (!in_flight_.empty() || (!has_resends() && !is_retired_)) return;
    if (is_retired_) connection_.reset();
    is_retired_ = false;
    return_unwritten(to);
}

void pipeline::return_unwritten(call_list& to) noexcept {
    to.append(to_resend_);
    to.append(queued_);
}

bool pipeline::runs_user_command() const noexcept {
    return is_dedicated_ && !in_flight_.empty() && !in_flight_.front().options_.is_idempotent;
}

bool pipeline::has_release_for(unsigned slot) const noexcept {
    const auto matches = [slot](const call& sent) { return sent.options_.is_release && sent.options_.slot == slot; };
    return connection_ && (std::ranges::any_of(in_flight_, matches) || std::ranges::any_of(to_resend_, matches) ||
                           std::ranges::any_of(queued_, matches));
}

void pipeline::close_if_idle_since(clock::time_point time) noexcept {
    if (in_flight_.empty() && last_reply_at_ != clock::time_point{} && last_reply_at_ <= time) connection_.reset();
}

os::poll_entry pipeline::poll_entry() const noexcept {
    if (!connection_) return {-1, 0, 0};
    return {connection_->descriptor(),
            static_cast<short>(connection_->has_unsent() ? os::readable | os::writable : os::readable), 0};
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
