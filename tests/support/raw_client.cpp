#include "support/raw_client.hpp"

#include <hiredis/hiredis.h>
#include <sys/socket.h>

#include <algorithm>
#include <sstream>

#include "support/signals.hpp"

namespace tranca::testing {
namespace {

timeval to_timeval(std::chrono::milliseconds span) {
    return {.tv_sec = span.count() / 1000, .tv_usec = static_cast<suseconds_t>(span.count() % 1000 * 1000)};
}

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

void raw_client::closer::operator()(redisContext* context) const noexcept {
    const signals_blocked quiet;
    ::redisFree(context);
}

raw_client::raw_client(address server, options settings) : server_{std::move(server)}, settings_{std::move(settings)} {
    reconnect();
}

void raw_client::reconnect() {
    const signals_blocked quiet;
    const timeval limit = to_timeval(settings_.timeout);
    context_.reset();
    context_.reset(server_.kind == transport::tcp ? ::redisConnectWithTimeout(server_.host.c_str(), server_.port, limit)
                                                  : ::redisConnectUnixWithTimeout(server_.path.c_str(), limit));
    if (!context_ || context_->err != 0)
        throw raw_error{"connect " + server_.text() + ": " + (context_ ? context_->errstr : "no memory")};
    ::redisSetTimeout(context_.get(), limit);
    awaited_ = 0;
    if (!settings_.password.empty()) {
        transmit({"AUTH", settings_.password});
        if (const auto reply = receive(); reply.is_error()) throw raw_error{"AUTH: " + reply.text};
    }
    if (settings_.name.empty()) return;
    transmit({"CLIENT", "SETNAME", settings_.name});
    receive();  // an ACL user without the right to do this goes unnamed
}

bool raw_client::stale() const {
    if (context_->err != 0) return true;
    char byte = 0;
    const ssize_t got = ::recv(context_->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    return awaited_ == 0 && (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR));
}

void raw_client::transmit(const command_text& words) {
    std::vector<const char*> data;
    std::vector<std::size_t> sizes;
    for (const auto& word : words) {
        data.push_back(word.data());
        sizes.push_back(word.size());
    }
    if (::redisAppendCommandArgv(context_.get(), static_cast<int>(words.size()), data.data(), sizes.data()) != REDIS_OK)
        throw raw_error{words.at(0) + ": " + context_->errstr};
    ++awaited_;
    for (int done = 0; done == 0;)
        if (::redisBufferWrite(context_.get(), &done) != REDIS_OK)
            throw raw_error{words.at(0) + ": " + context_->errstr};
}

void raw_client::send(const command_text& words) {
    const signals_blocked quiet;
    if (stale()) reconnect();
    transmit(words);
}

redis_value raw_client::receive() {
    const signals_blocked quiet;
    void* reply = nullptr;
    if (::redisGetReply(context_.get(), &reply) != REDIS_OK)
        throw raw_error{"reply of " + server_.text() + ": " + context_->errstr};
    --awaited_;
    const std::unique_ptr<void, void (*)(void*)> owner{reply, ::freeReplyObject};
    return convert(*static_cast<const redisReply*>(reply));
}

redis_value raw_client::command(const command_text& words) {
    send(words);
    return receive();
}

redis_value raw_client::must(const command_text& words) {
    auto reply = command(words);
    if (reply.is_error()) throw raw_error{words.at(0) + ": " + reply.text};
    return reply;
}

std::optional<std::string> raw_client::get(std::string_view key) {
    auto reply = must({"GET", std::string{key}});
    return reply.is_nil() ? std::nullopt : std::optional{std::move(reply.text)};
}

void raw_client::set(std::string_view key, std::string_view value) {
    must({"SET", std::string{key}, std::string{value}});
}

void raw_client::set(std::string_view key, std::string_view value, std::chrono::milliseconds ttl) {
    must({"SET", std::string{key}, std::string{value}, "PX", std::to_string(ttl.count())});
}

std::int64_t raw_client::del(std::string_view key) { return must({"DEL", std::string{key}}).integer; }
std::int64_t raw_client::exists(std::string_view key) { return must({"EXISTS", std::string{key}}).integer; }
std::int64_t raw_client::pttl(std::string_view key) { return must({"PTTL", std::string{key}}).integer; }
std::int64_t raw_client::expires_at(std::string_view key) {
    const auto reply = command({"PEXPIRETIME", std::string{key}});
    if (!reply.is_error()) return reply.integer;
    // Redis 6.2 does not have it.
    return must({"EVAL",
                 "local left, time = redis.call('PTTL', KEYS[1]), redis.call('TIME') "
                 "return left < 0 and left or left + time[1] * 1000 + math.floor(time[2] / 1000)",
                 "1", std::string{key}})
        .integer;
}
std::int64_t raw_client::dbsize() { return must({"DBSIZE"}).integer; }
void raw_client::flush() { must({"FLUSHALL"}); }
std::int64_t raw_client::id() { return must({"CLIENT", "ID"}).integer; }

std::vector<std::string> raw_client::keys(std::string_view pattern) {
    std::vector<std::string> result;
    for (auto& item : must({"KEYS", std::string{pattern}}).items)
        result.push_back(std::move(item.text));
    std::ranges::sort(result);
    return result;
}

std::string raw_client::info(std::string_view field) { return must({"INFO", "ALL"}).field(field); }

std::int64_t raw_client::calls(std::string_view command) { return calls_of(info("cmdstat_" + std::string{command})); }

std::int64_t raw_client::calls() {
    std::int64_t sum = 0;
    for (const auto& line : must({"INFO", "COMMANDSTATS"}).lines())
        sum += calls_of(line);
    return sum;
}

std::int64_t raw_client::connections_received() { return std::stoll(info("total_connections_received")); }
void raw_client::reset_stats() { must({"CONFIG", "RESETSTAT"}); }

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
