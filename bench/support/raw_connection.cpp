#include "support/raw_connection.hpp"

#include <poll.h>

#include <new>
#include <stdexcept>

#include <fmt/format.h>

namespace tranca::bench {

std::string address_of(const connection_options& server) {
    if (!server.unix_socket.empty()) return server.unix_socket;
    const bool is_ipv6 = server.host.find(':') != std::string::npos;
    return fmt::format("{}:{}", is_ipv6 ? fmt::format("[{}]", server.host) : server.host, server.port);
}

raw_connection::raw_connection(const connection_options& where)
    : address_(address_of(where)),
      context_(where.unix_socket.empty() ? redisConnect(where.host.c_str(), where.port)
                                         : redisConnectUnix(where.unix_socket.c_str()),
               redisFree) {
    if (!context_) throw std::bad_alloc();
    if (context_->err != 0) throw_failure();
    if (!where.password.empty()) call({"AUTH", where.user.empty() ? "default" : where.user, where.password});
    if (where.database != 0) call({"SELECT", std::to_string(where.database)});
}

void raw_connection::send(const command& arguments) {
    starts_.clear();
    sizes_.clear();
    for (const auto argument : arguments) {
        starts_.push_back(argument.data());
        sizes_.push_back(argument.size());
    }
    redisAppendCommandArgv(context_.get(), static_cast<int>(arguments.size()), starts_.data(), sizes_.data());
    ++outstanding_;
}

void raw_connection::flush() {
    for (int done = 0; done == 0;)
        if (redisBufferWrite(context_.get(), &done) != REDIS_OK) throw_failure();
}

reply raw_connection::receive() {
    void* raw = nullptr;
    if (redisGetReply(context_.get(), &raw) != REDIS_OK) throw_failure();
    --outstanding_;
    reply result{static_cast<redisReply*>(raw)};
    if (result.is_error()) throw std::runtime_error(fmt::format("{}: {}", address_, result.text()));
    return result;
}

reply raw_connection::call(const command& arguments) {
    send(arguments);
    while (outstanding_ > 1)
        receive();
    return receive();
}

std::string raw_connection::load(std::string_view script) { return call({"SCRIPT", "LOAD", script}).text(); }

bool raw_connection::is_closed() const {
    pollfd entry{.fd = context_->fd, .events = POLLIN, .revents = 0};
    return poll(&entry, 1, 0) > 0;
}

void raw_connection::throw_failure() const {
    throw std::runtime_error(fmt::format("{}: {}", address_, context_->errstr));
}

}  // namespace tranca::bench
