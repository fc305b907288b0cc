#include <tranca/detail/runtime/plain_fences.hpp>

namespace tranca::detail {

namespace {

// With two servers, a proxy that ignores hash tags passes the check once in a million times.
constexpr std::size_t test_keys = 20;

// KEYS a lock that does not exist, and helper keys of it
constexpr script create_streams{R"lua(
for i = 2, #KEYS do
  redis.call('PEXPIRE', KEYS[i], '1000')  -- fails first for an account without this right
  redis.call('XADD', KEYS[i], 'MAXLEN', '0', '*', 'f', '1')
  redis.call('PEXPIRE', KEYS[i], '1000')
end
)lua"};

// Needs no other right than the script above.
constexpr script delete_streams{"for i = 2, #KEYS do redis.call('PEXPIRE', KEYS[i], '0') end"};

// A script creates streams. A plain XADD must find each of them.
request test_commands(std::string_view key_prefix) {
    std::vector keys{fmt::format("{}probe-{}", key_prefix, token::generate().text())};
    while (keys.size() <= test_keys)
        keys.push_back(helper_key(keys.front(), "probe") + std::to_string(keys.size()));
    auto commands = script::with_text(create_streams.call(keys));
    for (const auto& stream : std::span{keys}.subspan(1))
        commands.add("XADD", stream, "NOMKSTREAM", "MAXLEN", 0, "*", "f", 1);
    return std::move(commands.add_request(script::with_text(delete_streams.call(keys))));
}

// Empty: the server was unavailable, so try again. A lost connection counts: twemproxy closes it at the first XADD.
std::optional<bool> result_of_test(call& answered) {
    if (const auto failure = answered.failure()) {
        const bool is_answer = is_final(failure->reason()) || failure->reason() == errc::connection_lost;
        return is_answer && answered.was_written() ? std::optional{false} : std::nullopt;
    }
    const auto is_id = [](const reply& received) { return received.what() == reply_view::kind::text; };
    return std::ranges::all_of(std::span{answered.replies()}.subspan(1, test_keys), is_id);
}

}  // namespace

bool plain_fence_check::has_passed(client_state& client, std::string_view key_prefix) {
    const std::lock_guard lock{mutex_};
    if (running_ && running_->is_done()) result_ = result_of_test(*std::exchange(running_, nullptr));
    if (result_ || running_) return result_.value_or(false);
    auto test = std::make_shared<call>(test_commands(key_prefix), call_options{});
    client.transport().send(test);
    running_ = std::move(test);
    return false;
}

// Sentinels and the nodes of a Cluster name real servers.
bool allows_plain_fences(const lock_context& lock, std::size_t index) {
    auto& client = lock.client(index);
    if (client.where().servers != endpoint::deployment::single) return true;
    return client.plain_fences().has_passed(client, lock.name(index).bytes().substr(0, lock.prefix_size));
}

}  // namespace tranca::detail
