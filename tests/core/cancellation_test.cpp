// A wait is cancelled at each of its steps, in every order of lost and received replies: nothing is left without an owner.
#include <tranca/detail/protocol/acquisition.hpp>

#include "support/resp.hpp"

namespace tranca::detail {
namespace {

using namespace std::chrono_literals;

/// A lock whose commands are ACQUIRE, RELEASE and EXTEND.
class simple_protocol final : public protocol {
public:
    simple_protocol() : protocol(kinds::mutex, key{"lock:a"}) {}
    [[nodiscard]] request acquire(const token&, attempt) const override { return request{"ACQUIRE"}; }
    [[nodiscard]] request release(const token&, const grant&) const override { return request{"RELEASE"}; }
    [[nodiscard]] request extend(const token&, const grant&, milliseconds) const override { return request{"EXTEND"}; }
    [[nodiscard]] acquire_result read(std::span<const reply> replies) const override {
        if (replies.front().is_ok()) return grant{.fence = 7};
        return refusal{.retry_after = 60s};
    }
    [[nodiscard]] std::string wake_list(const token&, const refusal&) const override { return "wake"; }
};

enum class owner { nobody, us, others };

/// The server: what each command does, and replies.
struct server {
    owner holder = owner::nobody;

    std::string execute(const std::string& command) {
        if (command == "BLPOP") {
            if (holder == owner::others) holder = owner::nobody;  // that is why we wake
            return "*0\r\n";
        }
        if (command == "ACQUIRE") {
            if (holder != owner::nobody) return ":60000\r\n";
            holder = owner::us;
            return "+OK\r\n";
        }
        if (command == "EXTEND") return holder == owner::us ? ":1\r\n" : ":0\r\n";
        if (holder == owner::others) return ":-1\r\n";
        return std::exchange(holder, owner::nobody) == owner::us ? ":1\r\n" : ":0\r\n";
    }
};

std::vector<std::string> commands_in(const request& all) {
    std::vector<std::string> names;
    for (auto rest = all.bytes(); !rest.empty();) {
        const auto length = testing::frame_length(rest);
        names.push_back(testing::command_words(rest.substr(0, length)).front());
        rest.remove_prefix(length);
    }
    return names;
}

class Cancellation : public ::testing::Test {
protected:
    /// Explores every continuation of this state. `cancelled`: the caller has given up, and does not do so again.
    void explore(const acquisition& one, const server& redis, const action& next, int depth, bool cancelled) {
        if (const auto* const held = std::get_if<granted>(&next); held != nullptr) return check(redis, true);
        if (const auto* const result = std::get_if<ended>(&next); result != nullptr) {
            if (!result->failure || !result->failure->in_doubt()) check(redis, false);
            return;
        }
        if (depth == 0) return;
        const auto go_on = [&](auto&& deliver, const server& changed, bool is_cancelled) {
            auto mine = one;
            const auto then = deliver(mine);
            explore(mine, changed, then, depth - 1, is_cancelled);
        };
        const auto now = start + (100 - depth) * 1ms;
        if (std::holds_alternative<pause>(next)) {
            if (!cancelled) go_on([&](acquisition& mine) { return mine.on_timer(now); }, redis, false);
            return go_on([&](acquisition& mine) { return mine.on_cancel(now); }, redis, true);
        }
        const auto commands = commands_in(std::get<exchange>(next).commands);
        server changed = redis;
        std::vector<reply> replies;
        for (std::size_t executed = 0;; ++executed) {
            // The server has executed so many of them, and the connection breaks, or the caller gives up while it sleeps.
            go_on(
                [&](acquisition& mine) {
                    return mine.on_failure({errc::connection_lost, "", effect::in_doubt}, now);
                },
                changed, cancelled);
            if (one.is_asleep() && !cancelled)
                go_on([&](acquisition& mine) { return mine.on_cancel(now); }, changed, true);
            if (executed == commands.size()) break;
            replies.push_back(reply::parse(changed.execute(commands[executed])));
        }
        go_on([&](acquisition& mine) { return mine.on_replies(replies, now); }, changed, cancelled);
    }

    void check(const server& redis, bool is_granted) {
        ++ends;
        EXPECT_EQ(redis.holder == owner::us, is_granted);
    }

    const clock::time_point start{1'000h};
    int ends = 0;
};

TEST_F(Cancellation, AtEveryStepLeavesNothingWithoutAnOwner) {
    const simple_protocol lock;
    const acquisition_rules rules{.lease = lease_times{{.ttl = 10s}}, .command_timeout = 1s};
    for (const auto holder : {owner::nobody, owner::others}) {
        acquisition one{lock, token::generate(), rules, start + 60s};
        const auto first = one.start(start);
        explore(one, {holder}, first, 12, false);
    }
    EXPECT_GT(ends, 10'000);
}

}  // namespace
}  // namespace tranca::detail
