#pragma once

/// @file
/// A thin wrapper around a blocking hiredis connection.

#include <functional>
#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <tranca/basic/options.hpp>
#include <tranca/basic/reply.hpp>
#include <tranca/detail/basic/context.hpp>
#include <tranca/detail/basic/round_trip.hpp>
#include <tranca/detail/system/cached_process_id.hpp>

namespace tranca {
inline namespace v2_1 {
namespace basic {

/// A blocking connection to one Redis server, through a redisContext that it either owns or borrows.
///
/// @code
/// tranca::basic::connection server{host, port};
/// server.command({"SET", "greeting", "hello"});
/// @endcode
///
/// Every request has a timeout, and none raises SIGPIPE. An owned context is opened on first use, and again after a
/// failure or fork(), which discards any state that you have set with commands such as SELECT or WATCH.
///
/// Like a redisContext, a connection is not thread-safe. It must outlive the locks and guards that use it.
class connection {
public:
    /// The name of a command followed by its arguments, all of which are binary-safe.
    using arguments = std::vector<std::string_view>;

    /// Returns a new blocking context that is ready for commands, and whose ownership passes to the connection.
    /// It reports failure by returning null or a context with `err` set, or by throwing.
    using context_factory = std::function<redisContext*()>;

    /// Uses the server at `host` and `port`, with the default options.
    /// @throws error with errc::invalid_argument for a bad host or port.
    connection(const std::string& host, int port) : connection(connection_options{host, port}) {}

    /// Uses the server that `options` describes.
    /// @throws error with errc::invalid_argument for a bad option.
    explicit connection(const connection_options& options)
        : factory_([options] { return detail::hiredis::open_context(options).release(); }),
          configured_timeout_(options.command_timeout) {
        detail::hiredis::validate(options);
    }

    /// Calls `factory` whenever it needs a context, which lets you set up TLS. Requests use the timeout that the
    /// factory has set with redisSetTimeout(), or otherwise two seconds.
    /// @throws error with errc::invalid_argument if `factory` is empty.
    explicit connection(context_factory factory) : factory_(std::move(factory)) {
        if (!factory_) throw error(errc::invalid_argument, "the context factory must not be empty");
    }

    /// Borrows the application's blocking context. Requests use its timeout, or two seconds if it has none.
    ///
    /// Read the replies to your own commands before using a lock. Each request verifies this with a pipelined ECHO.
    /// If that check or the connection fails, or a request times out, `context.err` is set. The context is never
    /// reconnected, because redisReconnect() would forget AUTH and SELECT, so repair it yourself or call reset().
    explicit connection(redisContext& context) noexcept : borrowed_(&context) {}

    /// Connections cannot be copied or moved, because locks and guards refer to them.
    connection(const connection&) = delete;

    /// Connections cannot be copied or moved, because locks and guards refer to them.
    connection& operator=(const connection&) = delete;

    /// Borrows `context` from now on, for example to replace a broken one. Existing locks and guards use it too.
    void reset(redisContext& context) noexcept {
        if (&context == owned_.get()) return;
        owned_.reset();
        borrowed_ = &context;
        process_ = detail::os::cached_process_id();
    }

    /// Returns whether the context belongs to the application.
    [[nodiscard]] bool is_borrowed() const noexcept { return borrowed_ != nullptr; }

    /// Connects if necessary. Every request does this, so call it only to detect a bad configuration early.
    ///
    /// @return the context, which stays valid until the next request.
    /// @throws error if no usable context is available.
    redisContext& connect() {
        const bool is_inherited = process_ != detail::os::cached_process_id();
        if (is_borrowed()) {
            if (is_inherited) throw error(errc::forked, "the borrowed redisContext");
            detail::hiredis::require_usable(borrowed_);
            return *borrowed_;
        }
        if (!owned_ || owned_->err != 0 || is_inherited) reconnect();
        return *owned_;
    }

    /// Runs one command, which is never retried. It must have exactly one reply, which rules out Pub/Sub commands.
    ///
    /// @return the reply.
    /// @throws error for an error reply, or if the connection fails. in_doubt() is true if the command may have run.
    reply command(const arguments& name_and_arguments) {
        auto result = pipeline({name_and_arguments}).front();
        throw_if_error(result, effect::none);
        return result;
    }

    /// Runs commands atomically between MULTI and EXEC, in one round trip. Like any EXEC, this cancels a WATCH.
    ///
    /// @return an array with one reply per command.
    /// @throws error as command() does, or with errc::try_again if a watched key has changed.
    reply transaction(std::vector<arguments> commands) {
        commands.insert(commands.begin(), arguments{"MULTI"});
        commands.push_back(arguments{"EXEC"});
        const auto replies = pipeline(commands);
        throw_if_error(replies.front(), effect::in_doubt);  // Without MULTI, the commands have run individually.
        for (const auto& queued : replies)
            throw_if_error(queued, effect::none);

        const auto& results = replies.back();
        if (results.is_nil()) throw error(errc::try_again, "a key that this connection was watching has changed");
        for (std::size_t i = 0; i < results.size(); ++i)
            throw_if_error(results[i], effect::in_doubt);  // Redis does not roll back the other commands.
        return results;
    }

    /// Runs several commands in one round trip.
    ///
    /// @return one reply per command. Error replies are returned rather than thrown.
    /// @throws error if a command is empty or the connection fails.
    [[nodiscard]] std::vector<reply> pipeline(const std::vector<arguments>& commands) {
        for (const auto& each : commands)
            if (each.empty()) throw error(errc::invalid_argument, "a command must not be empty");
        auto& context = connect();
        if (!is_borrowed()) return detail::hiredis::round_trip(context, commands, owned_timeout_);
        const detail::hiredis::scoped_timeout timeout{context};
        return detail::hiredis::verified_round_trip(context, commands, timeout.value());
    }

    /// Deleted because each command needs its own braces. Otherwise, two string literals would be mistaken for a pair
    /// of iterators.
    template <class Char>
    void transaction(std::initializer_list<const Char*>) = delete;

    /// Deleted because each command needs its own braces, as for transaction().
    template <class Char>
    void pipeline(std::initializer_list<const Char*>) = delete;

private:
    friend class acquirable;

    void reconnect() {
        owned_.reset();
        const detail::os::sigpipe_guard no_sigpipe{detail::os::no_socket};  // The factory may send a handshake.
        detail::hiredis::context_ptr context{factory_()};
        detail::hiredis::require_usable(context.get());
        detail::os::close_on_exec(context->fd);
        owned_timeout_ = configured_timeout_ ? *configured_timeout_ : detail::hiredis::scoped_timeout{*context}.value();
        ::redisSetTimeout(context.get(), detail::os::to_timeval(owned_timeout_));
        owned_ = std::move(context);
        process_ = detail::os::cached_process_id();
    }

    void throw_if_error(const reply& result, effect outcome) {
        if (!result.is_error()) return;
        // After an error such as READONLY, the same host name may lead to a new master.
        if (detail::remedy_for(detail::classify_error_reply(result.text())) == detail::remedy::reconnect)
            owned_.reset();
        throw detail::hiredis::to_error(result, outcome);
    }

    context_factory factory_;
    std::optional<milliseconds> configured_timeout_;  // Empty if the application's factory decides.
    detail::hiredis::context_ptr owned_;
    milliseconds owned_timeout_{0};
    redisContext* borrowed_ = nullptr;
    int process_ = detail::os::cached_process_id();  // The process in which the context was opened or borrowed.
    std::set<std::string> releasable_key_types_;     // The key types whose ACL permissions have been checked.
};

}  // namespace basic
}  // namespace v2_1
}  // namespace tranca
