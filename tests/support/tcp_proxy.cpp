#include "support/tcp_proxy.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "support/deadline.hpp"
#include "support/proxy_machine.hpp"

namespace tranca::testing {

tcp_proxy::tcp_proxy(address upstream, transport listen)
    : machine_{std::make_unique<machine>(std::move(upstream), listen)} {}
tcp_proxy::~tcp_proxy() = default;

std::string tcp_proxy::url() const { return machine_->where().url(); }
std::string tcp_proxy::tls_url() const { return "rediss://" + machine_->where().text(); }
address tcp_proxy::where() const { return machine_->where(); }

void tcp_proxy::pass() {
    machine_->run([this] {
        machine_->delays.clear();
        machine_->swallows.clear();
        machine_->limits.clear();
        machine_->black_holes.clear();
        machine_->fragments.reset();
        machine_->throttle.reset();
        machine_->accept_again();
        machine_->let_go(every_hold);
    });
}

void tcp_proxy::delay_requests(delay_span delay, command_match match) {
    machine_->run([&] { machine_->delays.push_back({direction::to_server, delay, std::move(match)}); });
}

void tcp_proxy::delay_replies(delay_span delay, command_match match) {
    machine_->run([&] { machine_->delays.push_back({direction::to_client, delay, std::move(match)}); });
}

void tcp_proxy::black_hole(direction way, std::size_t connection) {
    machine_->run([&] { machine_->black_holes.push_back({way, connection, {}}); });
}

void tcp_proxy::black_hole_from(const std::string& host) {
    machine_->run([&] {
        for (const auto way : {direction::to_server, direction::to_client})
            machine_->black_holes.push_back({way, every_connection, host});
    });
}

void tcp_proxy::cut(std::size_t connection) {
    machine_->run([&] { machine_->cut(connection); });
}

void tcp_proxy::cut_after(std::size_t bytes, direction way, ending how, std::size_t connection) {
    machine_->run([&] { machine_->limits.push_back({way, connection, bytes, how}); });
}

void tcp_proxy::swallow_reply(command_match match, ending how) {
    machine_->run([&] { machine_->swallows.push_back({std::move(match), how}); });
}

bool tcp_proxy::wait_until_swallowed(std::chrono::milliseconds limit) {
    return eventually(limit, [this] { return machine_->run([this] { return machine_->swallows.empty(); }); });
}

tcp_proxy::hold_id tcp_proxy::hold(command_match match) {
    return machine_->run([&] {
        machine_->holds.push_back({++machine_->last_hold, direction::to_server, std::move(match)});
        return machine_->last_hold;
    });
}

tcp_proxy::hold_id tcp_proxy::hold_reply(command_match match) {
    return machine_->run([&] {
        machine_->holds.push_back({++machine_->last_hold, direction::to_client, std::move(match)});
        return machine_->last_hold;
    });
}

bool tcp_proxy::wait_until_held(std::chrono::milliseconds limit, hold_id which) {
    const auto met = [which](const proxy_hold& hold) {
        return hold.connection != 0 && (which == every_hold || hold.id == which);
    };
    return eventually(limit, [&] { return machine_->run([&] { return std::ranges::any_of(machine_->holds, met); }); });
}

void tcp_proxy::let_go(hold_id which) {
    machine_->run([&] { machine_->let_go(which); });
}

void tcp_proxy::cut_held(hold_id which) {
    machine_->run([&] { machine_->cut_held(which); });
}

void tcp_proxy::fragment_replies(std::size_t size, std::chrono::microseconds pause) {
    machine_->run([&] { machine_->fragments = {size, pause}; });
}

void tcp_proxy::throttle_requests(std::size_t size, std::chrono::microseconds pause) {
    machine_->run([&] { machine_->begin_throttle({size, pause}); });
}

void tcp_proxy::refuse_connections() {
    machine_->run([this] { machine_->refuse(); });
}

void tcp_proxy::accept_connections() {
    machine_->run([this] { machine_->accept_again(); });
}

void tcp_proxy::redirect(address upstream) {
    machine_->run([&] { machine_->redirect(std::move(upstream)); });
}

std::size_t tcp_proxy::connections_seen() const {
    return machine_->run([this] { return machine_->connections_seen; });
}

std::size_t tcp_proxy::connections_open() const {
    return machine_->run([this] { return machine_->connections_open(); });
}

std::vector<seen_command> tcp_proxy::commands() const {
    return machine_->run([this] { return machine_->commands; });
}

std::size_t tcp_proxy::commands(const command_match& match) const {
    return machine_->run(
        [&] { return static_cast<std::size_t>(std::ranges::count_if(machine_->commands, std::cref(match))); });
}

bool tcp_proxy::wait_for_command(std::chrono::milliseconds limit, const command_match& match, std::size_t count) {
    return eventually(limit, [&] { return commands(match) >= count; });
}

void tcp_proxy::forget_commands() {
    machine_->run([this] { machine_->commands.clear(); });
}

}  // namespace tranca::testing
