#include <tranca/detail/runtime/operation.hpp>

#include <fmt/format.h>

#include <tranca/detail/runtime/io_loop.hpp>
#include <tranca/detail/runtime/lease.hpp>

namespace tranca::detail {

using namespace std::chrono_literals;

// If `until` has passed, one attempt still gets the whole command_timeout.
static clock::time_point reply_deadline(const connection_pool& pool, clock::time_point until) {
    const auto usual = deadline_after(pool.where().command_timeout);
    return clock::now() >= until ? usual : std::min(until, usual);
}

reply run_command(connection_pool& pool, const request& command, clock::time_point until) {
    until = reply_deadline(pool, until);
    const auto send = [&](connection& redis) {
        redis.mode.allows_long_replies = true;
        return redis.command(command, until);
    };
    return pool.with_connection(resend::safe, first_key(command), send, until);
}

// One command on all servers of a lock. Shared by the caller, which may return before the last reply, and the reply handlers.
class broadcast : public std::enable_shared_from_this<broadcast> {
public:
    struct settings {
        clock::time_point until = clock::now();
        clock::time_point retry_until;
        std::function<void(const lock_result&)> on_decision{};  // called once
        reply_reader read{};
        bool counts_first_failure = false;  // the decision does not wait for retries
        bool sends_twice = false;           // repeats the command 100 ms after its reply
        milliseconds delay{0};              // before the first request
    };

    broadcast(const lock_context& lock, const lock_command& make, settings how)
        : how_(std::move(how)), needs_all_(!lock.parts.empty()), votes_(lock.new_tally()) {
        for (std::size_t i = 0; i < lock.servers.size(); ++i)
            nodes_.push_back({lock.servers[i], lock.part(i).name(), make(lock.part(i)), how_.sends_twice});
    }

    static std::shared_ptr<broadcast> start(const lock_context& lock, const lock_command& make, settings how) {
        auto self = std::make_shared<broadcast>(lock, make, std::move(how));
        std::vector<submission> all;
        all.reserve(self->nodes_.size());
        for (auto& each : self->nodes_)
            all.push_back(self->submission_for(each, self->how_.delay));
        lock.pool().io().submit_all(all);
        return self;
    }

    // Empty: it is not decided, and the caller can wait.
    std::optional<lock_result> try_result(bool can_wait) {
        const std::lock_guard lock{mutex_};
        return can_wait && !is_decided() ? std::nullopt : std::optional{result()};
    }

private:
    struct node {
        std::shared_ptr<connection_pool> server;
        key name;
        request command;
        bool needs_second_send;
        bool has_voted = false;
        unsigned failures = 0;  // the retry delay doubles after every four
    };

    submission submission_for(node& to, milliseconds delay) {
        // The connection may be dead: after one command_timeout the next attempt takes another one.
        const auto limit = deadline_after(delay + to.server->where().command_timeout);
        return {
            .server = to.server,
            .slot_key = std::string{to.name.bytes()},
            .commands = to.command,
            .until = std::min(std::max(how_.until, how_.retry_until), limit),
            .on_result = [self = shared_from_this(), &to](const call_result& result) { self->on_reply(to, result); },
            .not_before = delay > 0ms ? deadline_after(delay) : clock::time_point::min()};
    }

    // Without a ttl, a release would be repeated for ever. So it gets a time limit once the client is destroyed.
    bool has_time() const {
        const auto& pool = *nodes_.front().server;
        const bool ends_with_client = how_.retry_until == clock::time_point::max() && pool.closing().stop_requested();
        return clock::now() <
               (ends_with_client ? deadline_after(pool.where().command_timeout, how_.until) : how_.retry_until);
    }

    // True: the command is sent again.
    bool retry(node& to, const std::optional<error>& failure) noexcept try {
        const bool sends_again =
            failure ? !is_final(failure->reason()) && has_time() : std::exchange(to.needs_second_send, false);
        if (sends_again)
            nodes_.front().server->io().submit(
                submission_for(to, failure ? retry_delay(failure->reason(), to.failures++ / 4) : 100ms));
        return sends_again;
    } catch (const std::exception&) {
        return false;
    }

    void on_reply(node& from, const call_result& received) {
        auto failure = failure_in(received);
        std::int64_t value = 0;
        try {
            const auto* const replies = std::get_if<std::vector<reply>>(&received);
            if (!failure) value = how_.read ? how_.read(*from.server, *replies) : result_of(replies->front());
        } catch (const error& why) {
            failure = why;
        }
        const bool defers_vote = retry(from, failure) && !how_.counts_first_failure;
        std::unique_lock lock{mutex_};
        was_in_doubt_ = was_in_doubt_ || (failure && failure->in_doubt());
        if (defers_vote || std::exchange(from.has_voted, true)) return;
        if (failure) votes_.add(*failure);
        else votes_.add(value);
        if (!how_.on_decision || !is_decided()) return;
        const auto decision = result();
        lock.unlock();  // the woken caller locks it
        std::exchange(how_.on_decision, nullptr)(decision);
    }

    bool is_decided() const { return votes_.is_complete() || votes_.is_hopeless() || (votes_.result() && !needs_all_); }

    lock_result result() const noexcept try {
        if (const auto found = votes_.result()) return {.value = *found, .was_in_doubt = was_in_doubt_};
        const bool in_doubt = was_in_doubt_ || !is_decided();
        auto failure = votes_.failure.value_or(error(errc::timeout, "the server is silent"));
        if (nodes_.size() > 1)
            failure = {failure.reason(), fmt::format("{} of {} servers replied; {}", votes_.done + votes_.refused,
                                                     nodes_.size(), failure.text())};
        return {.failure = failure.in_doubt_if(in_doubt),
                .was_in_doubt = in_doubt || !votes_.is_complete() || votes_.done > 0};
    } catch (const std::exception&) {
        return {.failure = no_memory()};
    }

    settings how_;
    std::vector<node> nodes_;
    bool needs_all_;    // waits for all replies, not for a majority
    std::mutex mutex_;  // guards the next two
    tally votes_;
    bool was_in_doubt_ = false;
};

void release_later(const lock_context& lock, const token& owner) noexcept try {
    const auto make = [&](const lease_commands& part) { return part.release(owner, {}); };
    // Twice: a server that was frozen may read the lost acquire after this release, from a connection that it had yet to accept.
    broadcast::start(lock, make,
                     {.retry_until = lock.times.expired_by(clock::now()), .read = any_reply, .sends_twice = true});
} catch (const std::exception&) {
    // Without memory or a thread the ttl ends the lock.
}

void run_in_background(const lock_context& lock, const lock_command& make, clock::time_point retry_until,
                       std::function<void(const lock_result&)> done) {
    if (lock.fake_server) return done(lock.fake_server());
    broadcast::start(lock, make,
                     {.retry_until = retry_until, .on_decision = std::move(done), .counts_first_failure = true});
}

task<lock_result> run_by_io_thread(caller& requester, const lock_context& lock, const lock_command& make,
                                   clock::time_point until, clock::time_point retry_until, reply_reader read) {
    if (lock.fake_server) co_return lock.fake_server();
    const auto sent = clock::now();
    const auto all = broadcast::start(
        lock, make,
        {until, retry_until, [to = requester.get_waker()](const lock_result&) { to->wake(); }, std::move(read)});
    // At `until` the I/O thread reports each silent server as an error, unless it retries. Leave it some time for that.
    const auto give_up_at = until < retry_until ? until : deadline_after(100ms, until);
    std::optional<lock_result> found;
    while (!(found = all->try_result(clock::now() < give_up_at && !requester.is_stopped())))
        co_await requester.wait_until(give_up_at);
    if (found->failure && is_silence(found->failure->reason()) && sent < until && until <= clock::now())
        for (const auto& each : lock.servers)
            each->remember_silence(sent);
    found->sent = sent;
    co_return std::move(*found);
}

reply run_for_holder(const lock_context& lock, const request& command, clock::time_point until, lock_result& record) {
    const auto limit = reply_deadline(lock.pool(), until);
    const auto send = [&](connection& redis) {
        try {
            record.sent = clock::now();
            return redis.command(command, limit);
        } catch (const error& failure) {
            record.was_in_doubt = record.was_in_doubt || failure.in_doubt();
            throw;
        }
    };
    return lock.pool().with_connection(resend::safe, lock.name().bytes(), send, until);
}

static lock_result run_on_this_thread(const lock_context& lock, const request& command, clock::time_point until) {
    lock_result found;
    try {
        found.value = result_of(run_for_holder(lock, command, until, found));
    } catch (const error& failure) {
        if (is_foreign_key(failure.reason())) return {.value = -1};
        found.failure = failure;
    }
    return found;
}

lock_result run_on_lock(const lock_context& lock, const lock_command& make, clock::time_point until,
                        clock::time_point retry_until) noexcept try {
    thread_caller me;
    const bool must_not_wait = lock.pool().is_silent() && clock::now() >= until;
    if (lock.servers.size() > 1 || must_not_wait || lock.fake_server)
        return run_by_io_thread(me, lock, make, until, retry_until).get();
    auto found = run_on_this_thread(lock, make(*lock.commands), until);
    if (!found.failure || is_final(found.failure->reason())) return found;
    if (is_out_of_connections(found.failure->reason()) && clock::now() < until) {
        // The I/O thread has a connection of its own.
        auto second = run_by_io_thread(me, lock, make, until, retry_until).get();
        second.was_in_doubt = second.was_in_doubt || found.was_in_doubt;
        return second;
    }
    if (clock::now() < retry_until)
        broadcast::start(lock, make, {.retry_until = retry_until, .delay = retry_delay(found.failure->reason())});
    return found;
} catch (const error& failure) {
    return {.failure = failure, .was_in_doubt = true};
} catch (const std::exception&) {
    return {.failure = no_memory()};
}

}  // namespace tranca::detail
