#include "support/raw_client.hpp"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <sstream>
#include <system_error>

#include <hiredis/hiredis.h>

#include "support/deadline.hpp"
#include "support/signals.hpp"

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

// Returns true for an error reply with which the server turns a new connection away.
bool is_rejection(const redis_value& reply) {
    return reply.is_error("DENIED") || (reply.is_error() && reply.text.starts_with("ERR max number of clients"));
}

}  // namespace

// A connection whose functions throw std::runtime_error. The socket is non-blocking and all waiting is done in poll(),
// because a socket's own timeout would ignore the virtual clock and would restart after every signal.
class raw_client::session {
public:
    session(const address& server, milliseconds timeout)
        : context_{server.kind == transport::tcp ? ::redisConnectNonBlock(server.host.c_str(), server.port)
                                                 : ::redisConnectUnixNonBlock(server.path.c_str()),
                   ::redisFree},
          timeout_{timeout} {
        if (!context_) throw std::bad_alloc{};
        check(context_->err);
        ::fcntl(context_->fd, F_SETFD, FD_CLOEXEC);
        const int on = 1;
        if (server.kind == transport::tcp) ::setsockopt(context_->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);

        wait_for(POLLOUT, deadline{timeout_});
        int failure = 0;
        socklen_t size = sizeof failure;
        ::getsockopt(context_->fd, SOL_SOCKET, SO_ERROR, &failure, &size);
        if (failure != 0) throw std::system_error{failure, std::generic_category(), "connect"};
    }

    // Returns false if the server has closed the connection, or if it was inherited through fork().
    [[nodiscard]] bool is_usable() const { return process_ == ::getpid() && !is_ready(POLLRDHUP, milliseconds{0}); }

    void send(const command_args& words) {
        std::vector<const char*> data;
        std::vector<std::size_t> sizes;
        for (const auto& word : words) {
            data.push_back(word.data());
            sizes.push_back(word.size());
        }
        check(::redisAppendCommandArgv(context_.get(), static_cast<int>(data.size()), data.data(), sizes.data()));
        for (const deadline end{timeout_}; !write_some();)
            wait_for(POLLOUT, end);
    }

    [[nodiscard]] redis_value receive() {
        for (const deadline end{timeout_};;) {
            void* next = nullptr;
            check(::redisGetReplyFromReader(context_.get(), &next));
            const std::unique_ptr<void, void (*)(void*)> owner{next, ::freeReplyObject};
            if (next != nullptr) return convert(*static_cast<const redisReply*>(next));
            wait_for(POLLIN, end);
            check(::redisBufferRead(context_.get()));
        }
    }

    redis_value round_trip(const command_args& words) {
        send(words);
        auto reply = receive();
        if (is_rejection(reply)) throw std::runtime_error{reply.text};
        return reply;
    }

private:
    void check(int status) const {
        if (status != REDIS_OK) throw std::runtime_error{context_->errstr};
    }

    // Returns true once everything has been written.
    [[nodiscard]] bool write_some() {
        const signals_blocked no_sigpipe;
        int is_done = 0;
        check(::redisBufferWrite(context_.get(), &is_done));
        return is_done != 0;
    }

    [[nodiscard]] bool is_ready(short events, milliseconds limit) const {
        pollfd entry{context_->fd, events, 0};
        return ::poll(&entry, 1, static_cast<int>(limit.count())) > 0;
    }

    // Polls once more after the deadline, in case this process was paused.
    void wait_for(short events, const deadline& end) const {
        while (true) {
            const auto left = std::chrono::ceil<milliseconds>(end.remaining());
            if (is_ready(events, left)) return;
            if (left == milliseconds::zero()) throw std::runtime_error{"timeout"};
        }
    }

    std::unique_ptr<redisContext, void (*)(redisContext*)> context_;
    milliseconds timeout_;
    pid_t process_{::getpid()};
};

raw_client::raw_client(raw_client&&) noexcept = default;
raw_client& raw_client::operator=(raw_client&&) noexcept = default;
raw_client::~raw_client() = default;

raw_client::raw_client(address server, options settings) : server_{std::move(server)}, settings_{std::move(settings)} {
    reconnect();
}

void raw_client::reconnect() try {
    connection_.reset();
    connection_ = std::make_unique<session>(server_, settings_.timeout);
    if (!settings_.password.empty()) {
        const auto reply = connection_->round_trip({"AUTH", settings_.password});
        if (reply.is_error()) throw std::runtime_error{"AUTH: " + reply.text};
    }
    // An ACL user without permission for this stays unnamed.
    if (!settings_.name.empty()) connection_->round_trip({"CLIENT", "SETNAME", settings_.name});
} catch (const std::runtime_error& failure) {
    fail(failure);
}

void raw_client::reconnect_if_needed() {
    if (!connection_ || !connection_->is_usable()) reconnect();
}

void raw_client::fail(const std::exception& failure) {
    connection_.reset();
    throw raw_error{server_.text() + ": " + failure.what()};
}

redis_value raw_client::command(const command_args& words) {
    reconnect_if_needed();
    try {
        return connection_->round_trip(words);
    } catch (const std::runtime_error& failure) {
        fail(failure);
    }
}

void raw_client::send(const command_args& words) {
    reconnect_if_needed();
    try {
        connection_->send(words);
    } catch (const std::runtime_error& failure) {
        fail(failure);
    }
}

redis_value raw_client::receive() try {
    if (!connection_) throw std::runtime_error{"the connection has failed"};
    return connection_->receive();
} catch (const std::runtime_error& failure) {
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
void raw_client::flush() { checked_command({"FLUSHALL"}); }

std::vector<std::string> raw_client::keys(std::string_view pattern) {
    std::vector<std::string> result;
    for (auto& item : checked_command({"KEYS", std::string{pattern}}).items)
        result.push_back(std::move(item.text));
    std::ranges::sort(result);
    return result;
}

std::string raw_client::info(std::string_view field) { return checked_command({"INFO", "ALL"}).field(field); }

std::int64_t raw_client::calls(std::string_view command) { return calls_of(info("cmdstat_" + std::string{command})); }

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
