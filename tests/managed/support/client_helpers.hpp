// Test helpers that use the managed locks.
#pragma once

#include <tranca/managed.hpp>
#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/script.hpp>

#include "managed/support/lease_fields.hpp"
#include "managed/support/names.hpp"
#include "support/redis_fixture.hpp"
#include "support/sentinel_set.hpp"

namespace tranca::testing {

/// Sends the one command of an internal request, such as a call of a script, through the public interface.
inline reply send_request(client& redis, const request& command) {
    const auto with_script_text = script::with_text(command);
    return redis.command(split_commands(with_script_text).at(0));
}

// The fencing key of a mutex named "thing".
inline const std::string fence_key = detail::helper_key(lock_key, "fences");

/// Records whether and when the lost() stop token of a guard is triggered.
class loss_watch {
public:
    explicit loss_watch(const guard& held)
        : on_loss_(held.lost(), [this] {
              time = clock::now();
              at = wall_time();
              ++calls;
          }) {}

    [[nodiscard]] bool reported_within(milliseconds limit) const {
        return eventually(limit, [&] { return calls > 0; });
    }

    std::atomic<clock::time_point> time{clock::time_point::max()};
    std::atomic<std::int64_t> at{std::numeric_limits<std::int64_t>::max()};  // `time` as a wall_time() value.
    std::atomic<int> calls{0};

private:
    std::stop_callback<std::function<void()>> on_loss_;
};

/// Returns the stream ID behind a fencing token issued by a server whose clock is fast by `ahead`.
[[nodiscard]] inline std::string fence_id(milliseconds ahead) {
    return std::to_string(wall_time() + ahead.count()) + "-0";
}

[[nodiscard]] inline endpoint endpoint_with_sentinels(const std::vector<std::uint16_t>& ports) {
    endpoint where{.servers = endpoint::deployment::sentinel};
    for (const auto port : ports)
        where.seeds.push_back({"127.0.0.1", port});
    where.master_name = sentinel_set::name;
    return where;
}

}  // namespace tranca::testing
