#include "support/tcp_proxy.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>

#include "support/resp.hpp"

namespace tranca::testing {
namespace {

constexpr auto both_directions = {direction::to_server, direction::to_client};
constexpr auto never = steady::time_point::max();

void watch(std::vector<pollfd>& watched, const unique_fd& fd, bool to_read, bool to_write) {
    const int events = (to_read ? POLLIN : 0) | (to_write ? POLLOUT : 0);
    if (events != 0) watched.push_back({.fd = fd.get(), .events = static_cast<short>(events), .revents = 0});
}

}  // namespace

// One direction of one connection.
struct tcp_proxy::stream {
    struct message {
        std::string bytes;
        steady::time_point due;
        hold_id held;  // Equals every_hold if the message is not held.
    };

    std::string unframed;
    std::deque<message> waiting;  // Messages leave in FIFO order, regardless of their delays.
    std::string outgoing;
    steady::time_point next_send{};
    bool opaque{false};  // The data is not RESP and is forwarded in the chunks in which it arrives.
    bool ended{false};   // The sender has closed the connection.
    bool broken{false};  // The sender has reset the connection.
    bool shut{false};    // Nothing more can be sent to the receiver.
    bool full{false};    // The receiver's window is full.

    [[nodiscard]] bool empty() const { return unframed.empty() && waiting.empty() && outgoing.empty(); }
};

struct tcp_proxy::link {
    std::size_t number;
    unique_fd client;  // Empty once the connection has ended.
    unique_fd server;  // Empty in a fake_server.
    std::string from{peer_host(client)};
    stream to_server{};
    stream to_client{};
    std::deque<seen_command> pending{};  // The commands that are waiting for a reply.
    bool is_muted{false};                // Set after a dropped reply, as later ones would be mismatched.

    [[nodiscard]] stream& lane(direction flow) { return flow == direction::to_server ? to_server : to_client; }
    [[nodiscard]] const unique_fd& source(direction flow) const {
        return flow == direction::to_server ? client : server;
    }
    [[nodiscard]] const unique_fd& target(direction flow) const {
        return flow == direction::to_server ? server : client;
    }

    void reply(fake_reply what) {
        if (to_client.ended) return;
        to_client.waiting.push_back({std::move(what.bytes), steady::now() + what.after, every_hold});
        to_client.ended = what.then != ending::keep_open;
        to_client.broken = what.then == ending::reset;
    }

    void end(ending how) {
        if (how == ending::keep_open || !client) return;
        const auto close = how == ending::reset ? close_with_reset : close_gracefully;
        close(client);
        if (server) close(server);
    }
};

tcp_proxy::tcp_proxy(address upstream, transport listen)
    : upstream_{std::move(upstream)},
      where_{listen == transport::tcp ? address::tcp(free_port()) : address::unix_socket(home_ / "proxy.sock")},
      thread_{[this](auto& watched) { return prepare(watched); }, [this](const auto& watched) { handle(watched); }} {}
tcp_proxy::~tcp_proxy() = default;

void tcp_proxy::reply_with(responder reply) {
    thread_.run([&] {
        responder_ = std::move(reply);
        for (auto& connection : connections_)  // A scripted reply must not overtake a real one that is still pending.
            if (!connection.pending.empty()) connection.end(ending::reset);
    });
}

void tcp_proxy::pass() {
    thread_.run([this] {
        faults_ = {};
        release_held(every_hold);
    });
    accept_connections();
}

void tcp_proxy::delay_requests(delay_range delay, command_match match) {
    thread_.run([&] { faults_.delays.push_back({direction::to_server, delay, std::move(match)}); });
}

void tcp_proxy::delay_replies(delay_range delay, command_match match) {
    thread_.run([&] { faults_.delays.push_back({direction::to_client, delay, std::move(match)}); });
}

void tcp_proxy::black_hole(direction flow, std::size_t connection) {
    const auto hole = [=](const link& one, direction of) {
        return of == flow && (connection == every_connection || connection == one.number);
    };
    thread_.run([&] { faults_.black_holes.emplace_back(hole); });
}

void tcp_proxy::black_hole_from(const std::string& host) {
    const auto hole = [host](const link& one, direction) { return one.from == host; };
    thread_.run([&] { faults_.black_holes.emplace_back(hole); });
}

void tcp_proxy::reset_connections() {
    thread_.run([&] {
        accept_all();  // connect() has already succeeded for clients in the backlog.
        for (auto& connection : connections_)
            connection.end(ending::reset);
    });
}

void tcp_proxy::hide_closes() {
    thread_.run([&] { faults_.hides_closes = true; });
}

void tcp_proxy::disconnect_after(std::size_t bytes, direction flow, ending how) {
    thread_.run([&] { faults_.limits.push_back({flow, bytes, how}); });
}

void tcp_proxy::swallow_reply(command_match match, ending how) {
    thread_.run([&] { faults_.swallows.push_back({std::move(match), how}); });
}

bool tcp_proxy::wait_until_swallowed(milliseconds limit) {
    return eventually(limit, [this] { return thread_.run([this] { return faults_.swallows.empty(); }); });
}

tcp_proxy::hold_id tcp_proxy::hold(command_match match, direction flow) {
    return thread_.run([&] {
        faults_.holds.push_back({++last_hold_, flow, std::move(match)});
        return last_hold_;
    });
}

bool tcp_proxy::wait_until_held(milliseconds limit, hold_id which) {
    const auto has_matched = [which](const hold_rule& hold) {
        return hold.connection != 0 && (which == every_hold || hold.id == which);
    };
    return eventually(limit,
                      [&] { return thread_.run([&] { return std::ranges::any_of(faults_.holds, has_matched); }); });
}

void tcp_proxy::forward_held(hold_id which) {
    thread_.run([&] { release_held(which); });
}

void tcp_proxy::reset_held() {
    thread_.run([&] {
        for (auto& connection : connections_)
            if (std::ranges::count(faults_.holds, connection.number, &hold_rule::connection) > 0)
                connection.end(ending::reset);
        std::erase_if(faults_.holds, [](const hold_rule& hold) { return hold.connection != 0; });
    });
}

void tcp_proxy::fragment_replies(std::size_t size, std::chrono::microseconds pause) {
    thread_.run([&] { faults_.fragments = {size, pause}; });
}

void tcp_proxy::refuse_connections() {
    thread_.run([this] {
        accept_all();
        if (listener_) close_gracefully(listener_);
    });
}

void tcp_proxy::accept_connections() {
    thread_.run([this] {
        if (!listener_) listener_ = listen_on(where_);
    });
}

void tcp_proxy::redirect(address upstream) {
    thread_.run([&] {
        accept_all();
        upstream_ = std::move(upstream);
    });
}

std::size_t tcp_proxy::connections_seen() const {
    return thread_.run([this] { return connections_seen_; });
}

std::size_t tcp_proxy::connections_open() const {
    const auto is_open = [](const link& one) { return static_cast<bool>(one.client); };
    return thread_.run([&] { return static_cast<std::size_t>(std::ranges::count_if(connections_, is_open)); });
}

std::vector<seen_command> tcp_proxy::commands() const {
    return thread_.run([this] { return commands_; });
}

std::size_t tcp_proxy::commands(const command_match& match) const {
    return thread_.run([&] { return static_cast<std::size_t>(std::ranges::count_if(commands_, std::cref(match))); });
}

void tcp_proxy::forget_commands() {
    thread_.run([this] { commands_.clear(); });
}

steady::time_point tcp_proxy::prepare(std::vector<pollfd>& watched) {
    connections_.remove_if([](const link& connection) { return !connection.client; });
    if (listener_) watch(watched, listener_, true, false);
    auto wake = never;
    for (auto& connection : connections_) {
        for (const auto flow : both_directions)
            wake = std::min(wake, due(connection, flow));
        const auto& [in, out] = std::tie(connection.to_server, connection.to_client);
        watch(watched, connection.client, !in.ended, out.full);
        watch(watched, connection.server, !out.ended, in.full);
    }
    return wake;
}

steady::time_point tcp_proxy::due(link& connection, direction flow) const {
    const stream& lane = connection.lane(flow);
    auto wake = never;
    if (is_black_holed(connection, flow) || lane.full) return wake;
    if (!lane.outgoing.empty()) wake = std::min(wake, lane.next_send);
    if (!lane.waiting.empty() && lane.waiting.front().held == every_hold)
        wake = std::min(wake, lane.waiting.front().due);
    return wake;
}

void tcp_proxy::handle(const std::vector<pollfd>& watched) {
    const auto events_on = [&watched](const unique_fd& fd) {
        const auto entry = std::ranges::find(watched, fd.get(), &pollfd::fd);
        return entry == watched.end() ? 0 : entry->revents;
    };
    for (auto& connection : connections_) {
        for (const auto flow : both_directions) {
            const int in = events_on(connection.source(flow));
            if ((in & (POLLIN | POLLHUP | POLLERR)) != 0) receive(connection, flow);
        }
        for (const auto flow : both_directions) {
            connection.lane(flow).full = false;
            pump(connection, flow);
        }
    }
    if (listener_ && events_on(listener_) != 0) accept_all();
}

void tcp_proxy::accept_all() {
    if (!listener_) return;
    while (unique_fd client = accept_from(listener_)) {
        ++connections_seen_;
        try {
            unique_fd server = responder_ ? unique_fd{} : connect_to(upstream_);
            set_nonblocking(client);
            if (server) set_nonblocking(server);
            connections_.push_back({connections_seen_, std::move(client), std::move(server)});
        } catch (const std::system_error&) {
            close_with_reset(client);
        }
    }
}

void tcp_proxy::receive(link& connection, direction flow) {
    stream& lane = connection.lane(flow);
    if (!connection.client || lane.ended) return;
    std::array<char, 65'536> buffer;  // Not initialized, because under TSan that would dominate the cost of a read.
    const ssize_t got = ::recv(connection.source(flow).get(), buffer.data(), buffer.size(), 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (got <= 0) {
        lane.ended = true;
        lane.broken = got < 0;
    } else if (!lane.shut) {
        lane.unframed.append(buffer.data(), static_cast<std::size_t>(got));
    }
    split_messages(connection, flow);
}

void tcp_proxy::split_messages(link& connection, direction flow) {
    stream& lane = connection.lane(flow);
    std::string rest = std::exchange(lane.unframed, {});
    std::string_view bytes = rest;
    while (!bytes.empty() && connection.client) {
        std::size_t length = flow == direction::to_server ? request_length(bytes) : frame_length(bytes);
        if (responder_ && length == invalid_resp) length = bytes.size();  // A TLS ClientHello counts as one command.
        lane.opaque |= length == invalid_resp;
        const bool is_verbatim = lane.opaque || (length == incomplete && lane.ended);
        if (length == incomplete && !is_verbatim) break;
        const std::size_t taken = is_verbatim ? bytes.size() : length;
        if (is_verbatim) enqueue(connection, flow, bytes, {connection.number, {}});
        else if (flow == direction::to_server) take_request(connection, bytes.substr(0, taken));
        else take_reply(connection, bytes.substr(0, taken));
        bytes.remove_prefix(taken);
    }
    lane.unframed = bytes;
}

void tcp_proxy::take_request(link& connection, std::string_view bytes) {
    seen_command command{connection.number, command_words(bytes)};
    if (!command.arguments.empty()) commands_.push_back(command);
    if (responder_) return connection.reply(responder_(command));
    enqueue(connection, direction::to_server, bytes, command);
    if (!command.arguments.empty()) connection.pending.push_back(std::move(command));
}

void tcp_proxy::take_reply(link& connection, std::string_view bytes) {
    seen_command command{connection.number, {}};
    if (!connection.pending.empty() && bytes.front() != '>') {
        command = std::move(connection.pending.front());
        connection.pending.pop_front();
    }
    if (connection.is_muted) return;
    const auto rule = std::ranges::find_if(faults_.swallows, [&](const auto& each) { return each.first(command); });
    if (rule == faults_.swallows.end()) return enqueue(connection, direction::to_client, bytes, command);
    connection.is_muted = true;
    connection.end(rule->second);
    faults_.swallows.erase(rule);
}

void tcp_proxy::enqueue(link& connection, direction flow, std::string_view bytes, const seen_command& command) {
    stream& lane = connection.lane(flow);
    auto due = steady::now();
    for (const auto& rule : faults_.delays) {
        if (rule.flow != flow || !rule.match(command)) continue;
        std::uniform_int_distribution<std::int64_t> span{rule.span.minimum.count(), rule.span.maximum.count()};
        due = steady::now() + milliseconds{span(random_)};  // The most recent matching rule wins.
    }
    hold_id held = every_hold;
    for (auto& rule : faults_.holds) {
        if (rule.connection != 0 || rule.flow != flow || held != every_hold || !rule.match(command)) continue;
        rule.connection = connection.number;
        held = rule.id;
    }
    lane.waiting.push_back({std::string{bytes}, due, held});
}

void tcp_proxy::release_held(hold_id which) {
    std::erase_if(faults_.holds, [which](const auto& rule) { return which == every_hold || rule.id == which; });
    for (auto& connection : connections_) {
        for (const auto flow : both_directions) {
            for (auto& message : connection.lane(flow).waiting)
                if (which == every_hold || message.held == which) message.held = every_hold;
            pump(connection, flow);
        }
    }
}

void tcp_proxy::pump(link& connection, direction flow) {
    stream& lane = connection.lane(flow);
    if (!connection.client || is_black_holed(connection, flow)) return;
    const auto now = steady::now();
    while (!lane.waiting.empty() && lane.waiting.front().held == every_hold && lane.waiting.front().due <= now) {
        lane.outgoing += lane.waiting.front().bytes;
        lane.waiting.pop_front();
    }
    if (lane.shut) lane.outgoing.clear();
    if (!lane.outgoing.empty() && lane.next_send <= now) send(connection, flow);
    if (!connection.client || !lane.ended || !lane.empty()) return;
    if (flow == direction::to_client && faults_.hides_closes) return;
    // A close by the server ends the connection. A close by the client is forwarded as a half-close, because its last
    // request may still be in flight.
    if (flow == direction::to_client || responder_) connection.end(lane.broken ? ending::reset : ending::close);
    else if (!std::exchange(lane.shut, true)) ::shutdown(connection.server.get(), SHUT_WR);
}

void tcp_proxy::send(link& connection, direction flow) {
    stream& lane = connection.lane(flow);
    const auto limit = std::ranges::find(faults_.limits, flow, &byte_limit::flow);
    std::size_t size =
        limit == faults_.limits.end() ? lane.outgoing.size() : std::min(lane.outgoing.size(), limit->left);
    if (faults_.fragments && flow == direction::to_client) {
        size = std::min(size, faults_.fragments->size);
        lane.next_send = steady::now() + faults_.fragments->pause;
    }
    const ssize_t sent = ::send(connection.target(flow).get(), lane.outgoing.data(), size, MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) {
        lane.shut = true;  // The receiver has disconnected.
        lane.outgoing.clear();
        return;
    }
    const std::size_t written = sent > 0 ? static_cast<std::size_t>(sent) : 0;
    lane.full = written < size;
    lane.outgoing.erase(0, written);
    if (limit == faults_.limits.end() || (limit->left -= written) > 0) return;
    connection.end(limit->how);
    faults_.limits.erase(limit);
}

bool tcp_proxy::is_black_holed(const link& connection, direction flow) const {
    return std::ranges::any_of(faults_.black_holes, [&](const auto& hole) { return hole(connection, flow); });
}

}  // namespace tranca::testing
