#include <tranca/detail/net/connection.hpp>

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <tranca/detail/protocol/script.hpp>

namespace tranca::detail {

namespace {

// Commands that set a connection up; sent again on every new one.
request handshake(const endpoint& where) {
    request commands;
    if (!where.password.empty() && where.user.empty()) commands.add("AUTH", where.password);
    if (!where.password.empty() && !where.user.empty()) commands.add("AUTH", where.user, where.password);
    if (where.database != 0) commands.add("SELECT", where.database);
    return commands;
}

}  // namespace

connection::connection(const endpoint& where, clock::time_point until, server_role expected)
    : where_(std::make_unique<const endpoint>(where)) {
    const auto deadline = std::min(until, deadline_after(where.connect_timeout));
    stream_ = where.kind == endpoint::transport::tls ? open_tls_stream(where, deadline)
                                                     : std::make_unique<stream>(where, deadline);
    auto commands = handshake(where);
    const auto required = commands.size();  // NOPERM is ignored for the commands added below
    if (!where.client_name.empty()) commands.add("CLIENT", "SETNAME", where.client_name);
    if (expected == server_role::master) commands.add("ROLE");
    std::vector<reply> replies;
    try {
        replies = pipeline(commands, deadline);
    } catch (const error& failure) {
        throw not_in_doubt(failure);
    }
    for (std::size_t i = 0; i < replies.size(); ++i)
        if (i < required || !lacks_rights(reason_in(replies[i]))) throw_if_error(replies[i], commands, where, i);
    if (expected == server_role::any || replies.back().is_error()) return;
    const auto role = replies.back()[0].text();
    if (role != "master")
        throw error(errc::connect_failed,
                    fmt::format("{} is no master but a {}", where.printable(), printable(role, 20)));
}

bool connection::stale() const noexcept {
    return !usable() || awaited_ > 0 || has_bytes() || stream_->readable_or_closed();
}

clock::time_point connection::until(std::optional<clock::time_point> deadline) const noexcept {
    return deadline ? *deadline : deadline_after(where_->command_timeout);
}

reply connection::exchange(const request& command, std::optional<clock::time_point> deadline) {
    if (command.size() != 1)
        refuse_argument("{}: one command is expected here, not {}", command.describe(), command.size());
    return std::move(pipeline(command, deadline).front());
}

reply connection::command(const request& command, std::optional<clock::time_point> deadline) {
    auto received = exchange(command, deadline);
    if (script::is_evalsha(command) && received.is_error() && remedy_for(reason_in(received)) == remedy::send_script)
        received = exchange(script::with_text(command), deadline);
    throw_if_error(received, command, *where_);
    return received;
}

std::vector<reply> connection::pipeline(const request& commands, std::optional<clock::time_point> deadline) {
    std::vector<reply> replies;
    if (commands.size() == 0) return replies;
    if (!usable()) throw_unusable(commands.describe());
    if (awaited_ > 0)
        refuse_argument("{}: {} replies to {} are still to be received", commands.describe(), awaited_,
                        last_sent_.describe());
    const auto limit = until(deadline);
    send(commands, limit);
    replies.reserve(commands.size());
    while (replies.size() < commands.size())
        replies.push_back(receive(limit));
    return replies;
}

reply connection::transaction(const request& commands, std::optional<clock::time_point> deadline) {
    request whole{"MULTI"};
    whole.add_request(commands).add("EXEC");
    // ASKING stands only before MULTI: after it, it would be queued as one of the commands.
    const bool asks = std::exchange(mode.sends_asking, false);
    auto replies = pipeline(asks ? request{"ASKING"}.add_request(whole) : whole, deadline);
    mode.sends_asking = asks;
    if (asks) replies.erase(replies.begin());
    // A command refused while queueing says why; EXEC then only says that it gave up.
    for (std::size_t i = 0; i < replies.size(); ++i)
        throw_if_error(replies[i], whole, *where_, i);
    auto results = std::move(replies.back());
    if (results.is_nil()) return results;
    for (std::size_t i = 0; i < results.size(); ++i)
        throw_if_error(results[i], commands, *where_, i);
    return results;
}

void connection::send(const request& commands, std::optional<clock::time_point> deadline) {
    if (!usable()) throw_unusable(commands.describe());
    auto* const hook = exchange_hook::installed();
    if (hook != nullptr) hook->before_send(*this, commands);
    broken_ = true;  // stays set if anything throws
    try {
        stream_->send(mode.sends_asking ? with_asking(commands).bytes() : commands.bytes(), until(deadline));
    } catch (const error& failure) {
        if (const auto message = closing_message()) throw_if_error(*message, commands, *where_);
        // A partly sent command cannot have run, but an earlier one in the same pipeline can.
        fail(failure, commands.describe(), failure.in_doubt() && commands.size() > 1);
    }
    broken_ = false;
    awaited_ += commands.size();
    if (hook != nullptr) hook->after_send(*this);
    last_sent_ = commands;
}

// The server's reason for closing, such as "max number of clients reached", may still be in the socket.
std::optional<reply> connection::closing_message() noexcept try {
    return awaited_ == 0 ? read_reply(clock::now(), nullptr) : std::nullopt;
} catch (const std::exception&) {
    return std::nullopt;
}

reply connection::receive(std::optional<clock::time_point> deadline) {
    if (auto received = try_receive(until(deadline))) return std::move(*received);
    fail(error(errc::timeout, "no reply in time"), last_sent_.describe(awaited_index()), true);
}

std::optional<reply> connection::try_receive(clock::time_point deadline, const interrupt* stop) {
    const auto index = awaited_index();
    if (!can_receive()) throw_unusable(last_sent_.describe(index));
    if (auto* const hook = exchange_hook::installed(); hook != nullptr && stop != nullptr) hook->before_wait(*this);
    std::optional<reply> received;
    try {
        received = read_reply(deadline, stop);
    } catch (const error& failure) {
        fail(failure, last_sent_.describe(index), true);
    }
    if (received && awaited_ > 0) --awaited_;
    if (received && received->is_error()) on_error_reply(*received, index);
    if (awaited_ == 0 && last_sent_.bytes().size() > 4'096) std::exchange(last_sent_, {});  // frees its memory
    return received;
}

std::optional<reply> connection::read_reply(clock::time_point deadline, const interrupt* stop) {
    std::array<char, 16 * 1024> buffer;
    for (bool is_over = false;;) {
        while (auto found = parser_.next()) {
            if (parser_.was_push()) continue;
            has_asking_reply_ = mode.sends_asking && !has_asking_reply_;
            if (!has_asking_reply_) return found;
        }
        if (parser_.unfinished_bytes() > (mode.allows_long_replies ? 1U << 30 : 4U << 20))
            throw error(errc::protocol, "the reply is too long");
        if (is_over || (stop != nullptr && !stop->wait_until(deadline, descriptor()))) return std::nullopt;
        const auto now = clock::now();
        is_over = now >= deadline;  // reads once more; a server may never stop sending
        parser_.feed(stream_->receive(buffer, stop != nullptr ? now : deadline));
    }
}

void connection::on_error_reply(const reply& received, std::size_t index) {
    if (auto elsewhere = parse_redirect(received.text(), address_of(*where_))) redirected_ = std::move(*elsewhere);
    // After these two replies the server closes the connection without reading the request.
    const bool is_refusal = received.text().starts_with("DENIED") || is_out_of_connections(reason_in(received));
    if (is_refusal || ends_connection(reason_in(received))) retired_ = refused_ = true;
    if (is_refusal) throw_if_error(received, last_sent_, *where_, index);
}

// To which command of `last_sent_` the next reply belongs.
std::size_t connection::awaited_index() const noexcept {
    return last_sent_.size() - std::min(awaited_, last_sent_.size());
}

void connection::fail(const error& why, const std::string& operation, bool in_doubt) {
    broken_ = true;
    throw error(why.reason(), fmt::format("{} on {}: {}", operation, where_->printable(), why.text()))
        .in_doubt_if(in_doubt);
}

void connection::throw_unusable(const std::string& operation) const {
    if (stream_ && stream_->inherited())
        throw error(errc::forked, operation + ": the connection belongs to the parent process");
    throw error(errc::connection_lost, operation + ": the connection failed before");
}

void throw_if_error(const reply_view& received, const request& commands, const endpoint& where, std::size_t index) {
    if (!received.is_error()) return;
    // The server repeats arguments in some error texts, and one of them may be a password or a token.
    const auto text = received.text().substr(0, received.text().find(", with args beginning with"));
    throw error(classify_error_reply(text),
                fmt::format("{} on {}: {}", commands.describe(index), where.printable(), printable(text, 500)));
}

}  // namespace tranca::detail
