#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <tranca/detail/basic/connection_state.hpp>
#include <tranca/detail/basic/context.hpp>
#include <tranca/detail/system/cached_process_id.hpp>

namespace tranca {
inline namespace v2_1 {
namespace detail {

/// The origin of a command. Only the application's commands can depend on an earlier WATCH or MULTI.
enum class sender { library, application };

/// What the primitives have found out about the ACL user, so that they need to find out only once.
struct known_permissions {
    std::set<std::string> releasable_kinds;  // See holder_store::kind().
    bool is_zcount_denied = false;
};

/// The implementation of basic::connection, which documents its members.
class session {
public:
    session(std::function<redisContext*()> factory, std::optional<milliseconds> timeout)
        : factory_(std::move(factory)), configured_timeout_(timeout) {
        if (!factory_) throw error(errc::invalid_argument, "the context factory must not be empty");
    }

    explicit session(redisContext& context) noexcept : borrowed_(&context) {}

    void borrow(redisContext& context) noexcept {
        if (&context == owned_.get()) return;
        disconnect();
        borrowed_ = &context;
        process_ = os::cached_process_id();
    }

    [[nodiscard]] bool is_borrowed() const noexcept { return borrowed_ != nullptr; }
    [[nodiscard]] bool owns_open_context() const noexcept { return owned_ != nullptr; }

    redisContext& connect() {
        const bool is_inherited = process_ != os::cached_process_id();
        if (is_borrowed()) {
            if (is_inherited) throw error(errc::forked, "the borrowed redisContext");
            hiredis::require_usable(borrowed_);
            return *borrowed_;
        }
        if (!owned_ || owned_->err != 0 || is_inherited || os::is_closed_by_peer(owned_->fd)) reconnect();
        return *owned_;
    }

    /// Like connect(), but throws if the library's commands would become part of the application's transaction.
    redisContext& connect_outside_transaction() {
        auto& context = connect();
        if (is_borrowed() || !transaction_.is_in_multi()) return context;  // A borrowed context has the ECHO check.
        throw error(errc::invalid_argument, "the connection is between MULTI and EXEC");
    }

    basic::reply command(const hiredis::command& name_and_arguments, sender from = sender::library) {
        auto result = pipeline({name_and_arguments}, from).front();
        throw_if_error(result, effect::none);
        return result;
    }

    basic::reply transaction(std::vector<hiredis::command> commands, sender from = sender::library) {
        commands.insert(commands.begin(), hiredis::command{"MULTI"});
        commands.push_back(hiredis::command{"EXEC"});
        const auto replies = pipeline(commands, from);
        if (from == sender::library) transaction_.on_internal_exec();
        throw_if_error(replies.front(), effect::in_doubt);  // Without MULTI, the commands have run individually.
        for (const auto& queued : replies)
            throw_if_error(queued, effect::none);

        const auto& results = replies.back();
        if (results.is_nil()) throw error(errc::try_again, "a key that this connection was watching has changed");
        for (std::size_t i = 0; i < results.size(); ++i)
            throw_if_error(results[i], effect::in_doubt);  // Redis does not roll back the other commands.
        return results;
    }

    [[nodiscard]] std::vector<basic::reply> pipeline(const std::vector<hiredis::command>& commands, sender from) {
        if (from == sender::library) return round_trip(connect_outside_transaction(), commands, from);

        for (const auto& each : commands) {
            if (each.empty()) throw error(errc::invalid_argument, "a command must not be empty");
            if (!is_borrowed()) require_stateless(each);
        }
        auto& context = connect();
        for (const auto& each : commands)
            transaction_.before_sending(each);
        auto replies = round_trip(context, commands, from);
        for (std::size_t i = 0; i < commands.size(); ++i)
            transaction_.on_reply(commands[i], replies[i].is_error());
        return replies;
    }

    known_permissions permissions;

private:
    std::vector<basic::reply> round_trip(redisContext& context, const std::vector<hiredis::command>& commands,
                                         sender from) try {
        if (!is_borrowed()) return hiredis::round_trip(context, commands, owned_timeout_);
        const hiredis::scoped_timeout timeout{context};
        return hiredis::verified_round_trip(context, commands, timeout.value());
    } catch (...) {
        if (from == sender::application) transaction_.on_reported_disconnect();
        disconnect();
        throw;
    }

    void disconnect() noexcept {
        owned_.reset();
        transaction_.on_disconnect();
    }

    void reconnect() {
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
        process_ = os::cached_process_id();
    }

    void throw_if_error(const basic::reply& result, effect outcome) {
        if (!result.is_error()) return;
        // After an error such as READONLY, the same host name may lead to a new master.
        if (!is_borrowed() && remedy_for(classify_error_reply(result.text())) == remedy::reconnect) disconnect();
        throw hiredis::to_error(result, outcome);
    }

    std::function<redisContext*()> factory_;
    std::optional<milliseconds> configured_timeout_;  // Empty if the application's factory decides.
    hiredis::context_ptr owned_;
    milliseconds owned_timeout_{0};
    redisContext* borrowed_ = nullptr;
    int process_ = os::cached_process_id();  // The process in which the context was opened or borrowed.
    transaction_state transaction_;
};

}  // namespace detail
}  // namespace v2_1
}  // namespace tranca
