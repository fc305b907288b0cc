#pragma once

// Opens a TCP connection to whichever address of a host accepts it first.
//
// This does the work of redisConnectWithTimeout(), which gives up if the first address refuses or times out, and in
// older versions of hiredis also if a signal arrives.

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <tranca/detail/session/round_trip.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::hiredis {

/// Non-blocking connection attempts that run concurrently.
class connect_attempts {
public:
    void start(const os::numeric_address& address) {
        context_ptr context{::redisConnectNonBlock(address.host.c_str(), address.port)};
        if (!context) throw error(errc::no_resources, "cannot create a redisContext");
        if (context->err != 0) {
            last_failure_ = context->errstr;
            return;
        }
        os::close_on_exec(context->fd);  // Another thread may start a program during the TCP handshake.
        pending_.push_back({std::move(context), address});
    }

    /// Returns the first context that connects, in blocking mode, and stores its address in `winner`. Returns null at
    /// the deadline or if all have failed.
    [[nodiscard]] context_ptr wait_until(clock::time_point deadline, os::numeric_address& winner) {
        while (!pending_.empty()) {
            const auto timeout = poll_timeout_until(deadline);
            const auto finished = os::wait_for_connect(sockets(), timeout);
            if (!finished && timeout == milliseconds::zero()) break;
            if (!finished) continue;

            auto [context, address] = std::move(pending_[finished->index]);
            pending_.erase(pending_.begin() + static_cast<std::ptrdiff_t>(finished->index));
            if (finished->failure) {
                last_failure_ = finished->failure.message();
                continue;
            }
            os::set_blocking(context->fd, true);
            os::disable_nagle(context->fd);  // Newer versions of hiredis do this only for a blocking connect.
            context->flags |= REDIS_BLOCK;
            winner = address;
            return std::move(context);
        }
        return nullptr;
    }

    [[nodiscard]] std::string failure() const { return pending_.empty() ? last_failure_ : "Connection timed out"; }

private:
    [[nodiscard]] std::vector<os::socket_handle> sockets() const {
        std::vector<os::socket_handle> result;
        for (const auto& each : pending_)
            result.push_back(each.first->fd);
        return result;
    }

    std::vector<std::pair<context_ptr, os::numeric_address>> pending_;
    std::string last_failure_;
};

/// Gives each address a head start over the next one, as in RFC 8305, so that an unreachable address does not use up
/// the timeout. `server` names the host in an error, and `winner` receives the address that has connected.
[[nodiscard]] inline context_ptr connect_tcp(const std::vector<os::numeric_address>& addresses, milliseconds timeout,
                                             const std::string& server, os::numeric_address& winner) {
    const auto deadline = deadline_after(timeout);
    const auto head_start = (std::min)(milliseconds{250}, timeout / static_cast<int>(addresses.size()));
    connect_attempts attempts;
    for (const auto& address : addresses) {
        attempts.start(address);
        const bool is_last = &address == &addresses.back();
        auto context = attempts.wait_until(is_last ? deadline : deadline_after(head_start), winner);
        if (context) return context;
    }
    throw error(errc::connect_failed, server + ": " + attempts.failure());
}

}  // namespace detail::hiredis
}  // namespace TRANCA_ABI
}  // namespace tranca
