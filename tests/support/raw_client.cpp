#include "support/raw_client.hpp"

#include <algorithm>
#include <sstream>

#include <tranca/detail/basic/context.hpp>

namespace tranca::testing {
namespace {

redis_value::type kind_of(int type) {
    switch (type) {
    case REDIS_REPLY_NIL: return redis_value::type::nil;
    case REDIS_REPLY_INTEGER: return redis_value::type::integer;
    case REDIS_REPLY_STATUS: return redis_value::type::status;
    case REDIS_REPLY_ERROR: return redis_value::type::error;
    case REDIS_REPLY_ARRAY: return redis_value::type::array;
    default: return redis_value::type::string;
    }
}

redis_value convert(const redisReply& reply) {
    redis_value value;
    value.kind = kind_of(reply.type);
    value.integer = reply.integer;
    if (reply.str != nullptr) value.text.assign(reply.str, static_cast<std::size_t>(reply.len));
    for (std::size_t i = 0; i < reply.elements; ++i)
        value.items.push_back(convert(*reply.element[i]));
    return value;
}

std::int64_t calls_of(const std::string& statistics) {  // "calls=3,usec=..."
    const auto first = statistics.find('=');
    return first == std::string::npos ? 0 : std::stoll(statistics.substr(first + 1));
}

}  // namespace

struct raw_client::session {
    detail::hiredis::context_ptr context;
    pid_t process = ::getpid();
};

raw_client::raw_client(raw_client&&) noexcept = default;
raw_client& raw_client::operator=(raw_client&&) noexcept = default;
raw_client::~raw_client() = default;

raw_client::raw_client(address server, options settings) : server_{std::move(server)}, settings_{std::move(settings)} {
    reconnect();
}

void raw_client::reconnect() try {
    connection_.reset();
    auto context = detail::hiredis::open_context({.host = server_.host,
                                                  .port = server_.port,
                                                  .unix_socket = server_.path,
                                                  .password = settings_.password,
                                                  .connect_timeout = settings_.timeout,
                                                  .command_timeout = settings_.timeout});
    detail::os::close_on_exec(context->fd);
    // An ACL user without permission for this stays unnamed.
    if (!settings_.name.empty())
        static_cast<void>(
            detail::hiredis::round_trip(*context, {{"CLIENT", "SETNAME", settings_.name}}, settings_.timeout));
    connection_ = std::make_unique<session>(session{std::move(context)});
} catch (const error& failure) {
    fail(failure);
}

raw_client::session& raw_client::open_connection() {
    if (!connection_ || connection_->process != ::getpid() || detail::os::is_closed_by_peer(connection_->context->fd))
        reconnect();
    return *connection_;
}

void raw_client::fail(const std::exception& failure) {
    connection_.reset();
    throw raw_error{server_.text() + ": " + failure.what()};
}

redis_value raw_client::command(const command_args& words) try {
    const detail::hiredis::command arguments(words.begin(), words.end());
    const auto replies = detail::hiredis::round_trip(*open_connection().context, {arguments}, settings_.timeout);
    return convert(replies.front().native_handle());
} catch (const error& failure) {
    fail(failure);
}

void raw_client::send(const command_args& words) try {
    auto& context = *open_connection().context;
    const detail::os::sigpipe_guard no_sigpipe{context.fd};
    detail::hiredis::append(context, {words.begin(), words.end()});
    detail::hiredis::flush(context, clock::now() + settings_.timeout);
} catch (const error& failure) {
    fail(failure);
}

redis_value raw_client::receive() try {
    if (!connection_) throw raw_error{server_.text() + ": the connection has failed"};
    return convert(detail::hiredis::receive(*connection_->context, clock::now() + settings_.timeout).native_handle());
} catch (const error& failure) {
    fail(failure);
}

redis_value raw_client::checked_command(const command_args& words) {
    auto reply = command(words);
    if (reply.is_error()) throw raw_error{words.at(0) + ": " + reply.text};
    return reply;
}

std::optional<std::string> raw_client::get(std::string_view key) {
    auto reply = checked_command({"GET", std::string{key}});
    return reply.is_nil() ? std::nullopt : std::optional{std::move(reply.text)};
}

void raw_client::set(std::string_view key, std::string_view value) {
    checked_command({"SET", std::string{key}, std::string{value}});
}

void raw_client::set(std::string_view key, std::string_view value, std::chrono::milliseconds ttl) {
    checked_command({"SET", std::string{key}, std::string{value}, "PX", std::to_string(ttl.count())});
}

std::int64_t raw_client::del(std::string_view key) { return checked_command({"DEL", std::string{key}}).integer; }
std::int64_t raw_client::exists(std::string_view key) { return checked_command({"EXISTS", std::string{key}}).integer; }
std::int64_t raw_client::pttl(std::string_view key) { return checked_command({"PTTL", std::string{key}}).integer; }
std::int64_t raw_client::expires_at(std::string_view key) {
    const auto reply = command({"PEXPIRETIME", std::string{key}});
    if (!reply.is_error()) return reply.integer;
    // Redis 6.2 does not have PEXPIRETIME. Its clock advances during a script, and a tick between TIME and PTTL would
    // look like a change of the expiry.
    const std::string script = R"(
        local function now()
            local time = redis.call('TIME')
            return time[1] * 1000 + math.floor(time[2] / 1000)
        end
        while true do
            local before = now()
            local left = redis.call('PTTL', KEYS[1])
            if left < 0 then return left end
            if now() == before then return before + left end
        end)";
    return checked_command({"EVAL", script, "1", std::string{key}}).integer;
}
std::int64_t raw_client::dbsize() { return checked_command({"DBSIZE"}).integer; }
void raw_client::flush() { checked_command({"FLUSHALL"}); }
std::int64_t raw_client::id() { return checked_command({"CLIENT", "ID"}).integer; }

std::vector<std::string> raw_client::keys(std::string_view pattern) {
    std::vector<std::string> result;
    for (auto& item : checked_command({"KEYS", std::string{pattern}}).items)
        result.push_back(std::move(item.text));
    std::ranges::sort(result);
    return result;
}

std::string raw_client::info(std::string_view field) { return checked_command({"INFO", "ALL"}).field(field); }

std::int64_t raw_client::calls(std::string_view command) { return calls_of(info("cmdstat_" + std::string{command})); }

std::int64_t raw_client::calls() {
    std::int64_t sum = 0;
    for (const auto& line : checked_command({"INFO", "COMMANDSTATS"}).lines())
        sum += calls_of(line);
    return sum;
}

std::int64_t raw_client::connections_received() { return std::stoll(info("total_connections_received")); }
void raw_client::reset_stats() { checked_command({"CONFIG", "RESETSTAT"}); }

std::ostream& operator<<(std::ostream& out, const redis_value& value) {
    switch (value.kind) {
    case redis_value::type::nil: return out << "nil";
    case redis_value::type::integer: return out << value.integer;
    case redis_value::type::string: return out << '"' << value.text << '"';
    case redis_value::type::status: return out << '+' << value.text;
    case redis_value::type::error: return out << '-' << value.text;
    case redis_value::type::array: break;
    }
    out << '[';
    for (std::size_t i = 0; i < value.items.size(); ++i)
        out << (i == 0 ? "" : ", ") << value.items[i];
    return out << ']';
}

std::vector<std::string> redis_value::lines() const {
    std::vector<std::string> result;
    std::istringstream stream{text};
    for (std::string line; std::getline(stream, line);)
        result.push_back(line.substr(0, line.find('\r')));
    return result;
}

std::string redis_value::field(std::string_view name) const {
    const auto label = ("\n" + text).find("\n" + std::string{name} + ":");
    if (label == std::string::npos) return {};
    const auto start = label + name.size() + 1;
    return text.substr(start, text.find_first_of("\r\n", start) - start);
}

}  // namespace tranca::testing
