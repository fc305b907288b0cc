#include <tranca/managed/detail/net/connection.hpp>

#include <utility>

#include <tranca/managed/detail/protocol/failure.hpp>
#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/reply_fields.hpp>
#include <tranca/managed/detail/protocol/script.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

request handshake(const endpoint& where) {
    request commands;
    if (!where.password.empty() && where.user.empty()) commands.add("AUTH", where.password);
    if (!where.password.empty() && !where.user.empty()) commands.add("AUTH", where.user, where.password);
    if (where.database != 0) commands.add("SELECT", where.database);
    return commands;
}

// Redis does not name the unknown command in a script. The only unusual ones are the stream commands that issue
// fencing tokens.
std::string_view hint_for(std::string_view error_text) {
    if (may_come_from_sentinel(error_text)) return "; if this is a sentinel, use redis-sentinel://";
    const bool lacks_command = contains_words(error_text, "command called from");
    return lacks_command ? "; if the server has no streams, fencing::off avoids them" : "";
}

error error_of(const reply_view& received, const request& commands, std::size_t index, const endpoint& where,
               bool has_application_script = false) {
    const auto cause = error_from_reply(received.text(), has_application_script);
    const auto text = fmt::format("{} on {}: {}{}", commands.describe(index), where.printable(), cause.text(),
                                  hint_for(cause.text()));
    return in_doubt_if(error{cause.reason(), text}, cause.in_doubt());
}

}  // namespace

connection::connection(const endpoint& where, server_role expected, clock::time_point until)
    : where_(std::make_unique<const endpoint>(where)) {
    const auto deadline = std::min(until, deadline_after(where.connect_timeout));
    stream_ = where.kind == endpoint::transport::tls ? open_tls_stream(where, deadline)
                                                     : std::make_unique<stream>(where, deadline);
    auto commands = handshake(where);
    const auto required = commands.size();  // NOPERM is ignored for the commands added below.
    if (!where.client_name.empty()) commands.add("CLIENT", "SETNAME", where.client_name);
    if (expected == server_role::master) commands.add("ROLE");
    std::vector<owned_reply> replies;
    try {
        replies = round_trip(commands, deadline);
    } catch (const error& failure) {
        throw error(failure.reason(), failure.text() + std::string{hint_for_no_reply(where, failure.reason())});
    }
    for (std::size_t i = 0; i < replies.size(); ++i)
        if (replies[i].is_error() && (i < required || reason_in(replies[i]) != errc::no_permission))
            throw not_in_doubt(error_of(replies[i], commands, i, where));
    if (expected == server_role::any) return;
    const auto role = role_of(*this, replies.back(), deadline);
    if (role && *role != "master")
        throw error(errc::connect_failed,
                    fmt::format("{} is not a master (its role is {})", where.printable(), printable(*role, 20)));
}

std::optional<std::string> role_of(connection& redis, const reply_view& role_reply, clock::time_point deadline) try {
    if (!role_reply.is_error()) return std::string{role_reply[0].text()};
    // Without arguments, HELLO leaves the protocol unchanged.
    const auto properties = std::move(redis.round_trip(request{"HELLO"}, deadline).front());
    const auto role = field_of(properties, "role");
    if (role.empty()) return std::nullopt;
    return std::string{role};
} catch (const error& failure) {
    throw not_in_doubt(failure);
}

std::vector<owned_reply> connection::round_trip(const request& commands, std::optional<clock::time_point> deadline) {
    std::vector<owned_reply> replies;
    if (commands.size() == 0) return replies;
    if (stream_->inherited())
        throw error(errc::forked, commands.describe() + ": the connection belongs to the parent process");
    if (std::exchange(is_broken_, true))  // The flag stays set if anything below throws.
        throw error(errc::connection_lost, commands.describe() + ": the connection has already failed");
    const auto until = deadline.value_or(deadline_after(where_->command_timeout));
    try {
        queue(commands);
        stream_->flush_all(until);
        while (replies.size() < commands.size())
            replies.push_back(await_reply(until));
    } catch (const error& failure) {
        // A server that rejects a client sends one error, such as "max number of clients reached", and disconnects.
        if (replies.empty() && failure.reason() == errc::connection_lost) read_last_reply(replies);
        if (replies.size() == 1 && replies[0].is_error() && failure.reason() == errc::connection_lost)
            throw error_of(replies[0], commands, 0, *where_);
        const auto operation = commands.describe(std::min(replies.size(), commands.size() - 1));
        throw error(failure.reason(), fmt::format("{} on {}: {}", operation, where_->printable(), failure.text()),
                    effect::in_doubt);
    }
    is_broken_ = false;
    return replies;
}

owned_reply connection::command(const request& command, std::optional<clock::time_point> deadline) {
    auto replies = round_trip(command, deadline);
    if (const auto failure = first_error_in(replies, command, *where_)) throw *failure;
    return std::move(replies.at(0));
}

owned_reply connection::await_reply(clock::time_point deadline) {
    for (bool timed_out = false;; read(deadline)) {
        if (auto received = parser_.next()) return std::move(*received);
        require_reply_below(max_reply_size / 16);  // This leaves room for the slot map of a large Cluster.
        if (timed_out) throw error(errc::timeout, "no reply in time");
        timed_out = clock::now() >= deadline;  // Allow only one more read, since a server may never stop sending.
    }
}

// After a failed write the server's reply may still be in the socket.
void connection::read_last_reply(std::vector<owned_reply>& replies) try {
    read_available();
    if (auto received = parser_.next()) replies.push_back(std::move(*received));
} catch (const error&) {
    // The caller reports the original failure instead.
}

void connection::queue(const request& commands) { stream_->queue(commands.bytes()); }

bool connection::read(clock::time_point deadline) {
    const auto bytes = stream_->receive(buffer_, deadline);
    parser_.feed(bytes);
    return !bytes.empty();
}

void connection::require_reply_below(std::size_t bytes) const {
    if (parser_.unfinished_bytes() > bytes) throw error(errc::protocol, "the reply is too long");
}

bool connection::is_stale() const noexcept {
    return is_broken_ || stream_->inherited() || parser_.has_bytes() || stream_->readable_or_closed();
}

std::string_view hint_for_no_reply(const endpoint& where, errc reason) noexcept {
    const bool may_expect_tls = reason == errc::connection_lost || reason == errc::protocol;
    return may_expect_tls && where.kind == endpoint::transport::tcp ? " (if the port expects TLS, use rediss://)" : "";
}

// Top-level errors come first because a command rejected inside MULTI gives the cause, while EXEC only says EXECABORT.
std::optional<error> first_error_in(std::span<const owned_reply> replies, const request& commands,
                                    const endpoint& where, bool has_application_script) {
    for (std::size_t i = 0; i < replies.size(); ++i)
        if (replies[i].is_error()) return error_of(replies[i], commands, i, where, has_application_script);
    if (!is_transaction(commands) || replies.back().type() != reply_view::kind::array) return std::nullopt;
    for (std::size_t i = 0; i < replies.back().size(); ++i)  // The others have run, so it must not be resent.
        if (replies.back()[i].is_error())
            return in_doubt_if(error_of(replies.back()[i], commands, i + 1, where, has_application_script), true);
    return std::nullopt;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
