#pragma once

#include <atomic>
#include <functional>
#include <new>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <tranca/detail/basic/connection_state.hpp>
#include <tranca/detail/basic/context.hpp>
#include <tranca/detail/basic/fifo_mutex.hpp>
#include <tranca/detail/basic/once_per_fork.hpp>
#include <tranca/detail/basic/session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A session on one redisContext, which it owns or borrows. Threads take turns, one request or acquire attempt at a
/// time.
class context_session final : public session {
public:
    context_session(std::function<redisContext*()> factory, std::optional<milliseconds> timeout)
        : factory_(std::move(factory)), configured_timeout_(timeout) {
        if (!factory_) throw error(errc::invalid_argument, "the context factory must not be empty");
    }

    explicit context_session(redisContext& context) : borrowed_(&context) {}

    ~context_session() override { recover_from_fork(); }

    basic::reply run_command(const hiredis::command& words, sender from) override {
        const auto turn = wait_for_turn();
        auto result = send({words}, from).front();
        if (result.is_error()) throw_error(result, hiredis::effect_of(words, result, from), from);
        return result;
    }

    basic::reply run_transaction(std::vector<hiredis::command> commands, sender from) override {
        commands.insert(commands.begin(), hiredis::command{"MULTI"});
        commands.push_back(hiredis::command{"EXEC"});
        const auto turn = wait_for_turn();
        const auto replies = send(commands, from);
        if (from == sender::library) transaction_.on_internal_exec();
        const auto outcome = has_partly_run(replies) ? effect::in_doubt : effect::none;
        for (const auto& each : replies)
            if (each.is_error()) throw_error(each, outcome, from);

        const auto& results = replies.back();
        if (results.is_nil()) throw error(errc::try_again, "a key that this connection was watching has changed");
        for (std::size_t i = 0; i < results.size(); ++i) {
            if (!results[i].is_error()) continue;
            const auto failure = for_application(error_from_reply(results[i].text()), {});  // No proxy has caused it.
            throw error(failure.reason(), failure.text(), outcome);
        }
        return results;
    }

    std::vector<basic::reply> pipeline(const std::vector<hiredis::command>& commands) override {
        const auto turn = wait_for_turn();
        return send(commands, sender::application);
    }

    redisContext& connect() override {
        const auto turn = wait_for_turn();
        return usable_context();
    }

    void reset(redisContext& context) override {
        recover_from_fork();
        const std::lock_guard turn{mutex_};
        if (&context == owned_.get()) return;
        disconnect();
        borrowed_ = &context;
        is_inherited_ = false;
    }

    connection_turn begin_attempt() override {
        auto turn = wait_for_turn();
        context_outside_transaction();
        return turn;
    }

    bool is_borrowed() const noexcept override { return borrowed_ != nullptr; }
    bool may_be_connected() const noexcept override { return is_connected_; }
    bool may_resend() const noexcept override { return false; }

private:
    // A request that finds Redis unreachable also fails those that are queued behind it. Otherwise each of them would
    // wait for its own timeout, one after another.
    [[nodiscard]] connection_turn wait_for_turn() {
        recover_from_fork();
        const unsigned earlier_outages = outage_count_;
        std::unique_lock turn{mutex_};
        const unsigned outages = outage_count_ - earlier_outages;
        if (outages == 0 || !current_outage_) return turn;
        const bool has_failed_twice = outages > 1;  // A new connection has already been tried.
        if (has_failed_twice) throw final_error(current_outage_->reason(), current_outage_->text());
        throw error(current_outage_->reason(), current_outage_->text());
    }

    void recover_from_fork() noexcept {
        after_fork_.call([this] {
            if (!mutex_.is_idle()) leak_inherited_state();
            disconnect();
            is_inherited_ = true;
        });
    }

    // A thread of the parent was in the middle of a request, so these members are not even safe to destroy.
    void leak_inherited_state() noexcept {
        new (&mutex_) fifo_mutex;
        new (&owned_) hiredis::context_ptr;
        new (&transaction_) transaction_state;
        new (&current_outage_) std::optional<error>;
    }

    // The remaining functions require the mutex.

    void record_outage(const error& failure) noexcept {
        current_outage_ = failure;
        ++outage_count_;
    }

    redisContext& usable_context() {
        if (is_borrowed()) {
            if (is_inherited_) throw error(errc::forked, "the borrowed redisContext");
            hiredis::require_usable(borrowed_);
            return *borrowed_;
        }
        if (!owned_ || owned_->err != 0 || os::is_closed_by_peer(owned_->fd)) reconnect();
        return *owned_;
    }

    // Throws if the library's commands would become part of the application's transaction.
    redisContext& context_outside_transaction() {
        auto& context = usable_context();
        if (is_borrowed() || !transaction_.is_in_multi()) return context;  // A borrowed context has the ECHO check.
        throw error(errc::invalid_argument, "the connection is between MULTI and EXEC");
    }

    std::vector<basic::reply> send(const std::vector<hiredis::command>& commands, sender from) {
        if (from == sender::library) return round_trip(context_outside_transaction(), commands, from);

        for (const auto& each : commands) {
            if (each.empty()) throw error(errc::invalid_argument, "a command must not be empty");
            if (!is_borrowed()) require_stateless(each);
        }
        auto& context = usable_context();
        for (const auto& each : commands)
            transaction_.before_sending(each);
        auto replies = round_trip(context, commands, from);
        for (std::size_t i = 0; i < commands.size(); ++i)
            transaction_.on_reply(commands[i], replies[i].is_error());
        return replies;
    }

    std::vector<basic::reply> round_trip(redisContext& context, const std::vector<hiredis::command>& commands,
                                         sender from) try {
        current_outage_.reset();
        if (!is_borrowed()) return hiredis::round_trip(context, commands, owned_timeout_);
        const hiredis::scoped_timeout timeout{context};
        return hiredis::verified_round_trip(context, commands, timeout.value());
    } catch (const error& failure) {
        if (from == sender::application) transaction_.on_reported_disconnect();
        if (failure.reason() == errc::timeout) record_outage(failure);
        disconnect();
        throw;
    }

    void disconnect() noexcept {
        owned_.reset();
        is_connected_ = false;
        transaction_.on_disconnect();
    }

    void reconnect() try {
        constexpr std::chrono::seconds keepalive_idle{15}, keepalive_interval{5};
        disconnect();
        const os::sigpipe_guard no_sigpipe{os::no_socket};  // The factory may send a handshake.
        hiredis::context_ptr context{factory_()};
        hiredis::require_usable(context.get());
        os::close_on_exec(context->fd);
        if (!os::has_keepalive(context->fd)) os::enable_keepalive(context->fd, keepalive_idle, keepalive_interval);
        owned_timeout_ = configured_timeout_ ? *configured_timeout_ : hiredis::scoped_timeout{*context}.value();
        ::redisSetTimeout(context.get(), os::to_timeval(owned_timeout_));
        owned_ = std::move(context);
        is_connected_ = true;
    } catch (const error& failure) {
        record_outage(failure);
        throw;
    } catch (...) {
        record_outage({errc::connect_failed, "the context factory has failed in another thread"});
        throw;
    }

    [[noreturn]] void throw_error(const basic::reply& result, effect outcome, sender from) {
        if (!is_borrowed() && hiredis::calls_for_reconnect(result)) disconnect();
        throw hiredis::to_error(result, outcome, from);
    }

    const std::function<redisContext*()> factory_{};
    const std::optional<milliseconds> configured_timeout_{};  // Empty if the application's factory decides.
    once_per_fork after_fork_;

    fifo_mutex mutex_;  // Guards the members below, of which the atomic ones may be read without it.
    hiredis::context_ptr owned_;
    milliseconds owned_timeout_{0};
    std::atomic<bool> is_connected_{false};  // Whether there is an owned context.
    std::atomic<redisContext*> borrowed_{nullptr};
    bool is_inherited_ = false;  // The borrowed context belongs to the parent process.
    std::atomic<unsigned> outage_count_{0};
    std::optional<error> current_outage_;  // Set if the last request has found Redis unreachable.
    transaction_state transaction_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
