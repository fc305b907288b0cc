#include <tranca/managed/detail/runtime/server_check.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// With two servers, a proxy that ignores hash tags passes the check once in a million times.
constexpr std::size_t test_keys = 20;

// Creates streams in a script, and tests whether a plain XADD is routed to the server that has them.
request fence_test(std::string_view key_prefix) {
    std::vector keys{fmt::format("{}probe-{}", key_prefix, token::generate().text())};
    while (keys.size() <= test_keys)
        keys.push_back(helper_key(keys.front(), "probe") + std::to_string(keys.size()));
    auto commands = script::with_text(scripts::probe_create_streams.call(keys));
    for (const auto& stream : std::span{keys}.subspan(1))
        commands.add("XADD", stream, "NOMKSTREAM", "MAXLEN", 0, "*", "f", 1);
    return std::move(commands.add_request(script::with_text(scripts::probe_delete_streams.call(keys))));
}

// Returns nullopt if the server was unavailable and the test must be repeated. A lost connection counts as a negative
// result, because twemproxy closes the connection at the first XADD.
std::optional<bool> result_of_fence_test(call& answered) {
    if (const auto failure = answered.failure()) {
        const bool is_answer = is_permanent(failure->reason()) || failure->reason() == errc::connection_lost;
        return is_answer && answered.was_written() ? std::optional{false} : std::nullopt;
    }
    const auto is_id = [](const owned_reply& received) { return received.type() == reply_view::kind::text; };
    return std::ranges::all_of(std::span{answered.replies()}.subspan(1, test_keys), is_id);
}

// Addresses that come from Sentinel or from a Cluster's slot map are those of real servers.
bool may_be_a_proxy(const client_state& client) { return client.where().servers == endpoint::deployment::single; }

bool needs_fence_test(const lock_context& lock, std::size_t index) {
    return lock.uses_fast_path_fencing && may_be_a_proxy(lock.client(index));
}

// Returns the bit in passed_checks_ for this kind of lock, with or without the fencing token test. Returns 0 with
// Sentinel or Cluster, where results must be looked up by server.
unsigned check_bit(const lock_context& lock, std::size_t index) {
    if (lock.client(index).where().servers != endpoint::deployment::single) return 0;
    return (lock.uses_fast_path_fencing ? 2U : 1U) << (2 * static_cast<unsigned>(lock.commands_of(index).type()));
}

// Extends and releases an owner token that holds nothing. The release is sent with its source to test the EVAL
// permission. As a side effect, the scripts are cached for EVALSHA.
request permission_test(const protocol& commands) {
    const auto nobody = token::generate();
    auto probe = commands.extend(nobody, milliseconds{1'000});
    probe.add_request(script::with_text(scripts::probe_version.call({commands.name().bytes()})));
    return std::move(probe.add_request(script::with_text(commands.probe(nobody))));
}

// Adds a hint about key patterns, because before version 7.2 Redis does not say to which key it denied access.
error permission_error(const lock_context& lock, std::string_view denial) {
    auto text = "the ACL user is not permitted to release or renew the lock: " + printable(denial, 500);
    if (denial.find("key") != denial.npos)
        text += fmt::format("; it needs access to all keys that begin with \"{}\"", lock.name().printable());
    return {errc::no_permission, text};
}

}  // namespace

// The next two functions collect the result of a completed probe. They must be called with mutex_ locked.

server_checks::probe& server_checks::permissions_for(const lock_context& lock, std::size_t index) {
    auto& permissions =
        permissions_[{lock.commands_of(index).type(), lock.client(index).address_for(lock.name(index).bytes())}];
    if (permissions.running && permissions.running->is_done())
        permissions.result = !std::exchange(permissions.running, nullptr)->failure();
    return permissions;
}

server_checks::probe& server_checks::plain_fences() {
    auto& [running, result] = plain_fences_;
    if (running && running->is_done()) result = result_of_fence_test(*std::exchange(running, nullptr));
    allows_plain_fences_ = result == true;
    return plain_fences_;
}

bool server_checks::has_passed(const lock_context& lock, std::size_t index) {
    const auto bit = check_bit(lock, index);
    if ((passed_checks_ & bit) != 0) return true;
    const std::lock_guard guard{mutex_};
    if (permissions_for(lock, index).result != true) return false;
    if (needs_fence_test(lock, index) && !plain_fences().result.has_value()) return false;
    passed_checks_ |= bit;
    return true;
}

std::shared_ptr<call> server_checks::start(const lock_context& lock, std::size_t index) {
    auto& client = lock.client(index);
    const auto lock_key = lock.name(index).bytes();
    const auto send = [&](request commands, const call_options& options) {
        auto outgoing = std::make_shared<call>(std::move(commands), options);
        client.transport().send(outgoing);
        return outgoing;
    };
    const std::lock_guard guard{mutex_};
    auto& permissions = permissions_for(lock, index);
    if (permissions.running) return permissions.running;
    if (needs_fence_test(lock, index) && !plain_fences().result.has_value() && !plain_fences_.running)
        plain_fences_.running = send(fence_test(lock_key.substr(0, lock.prefix_size)), {});
    return permissions.running = send(permission_test(lock.commands_of(index)),
                                      {.slot = client.slot_of(lock_key), .is_idempotent = true});
}

ownership read_server_check(const lock_context& lock, call& probe) {
    if (probe.replies().empty()) throw *probe.failure();
    for (const auto& received : probe.replies()) {
        const auto reason = reason_in(received);
        if (received.is_error() && received.text().starts_with("UNSUPPORTED server version"))
            throw error(errc::server, "tranca::managed::client needs Redis 6.2 or later; the core also works with 6.0");
        if (reason == errc::no_permission) throw permission_error(lock, received.text());
        if (is_server_state(reason)) throw error(reason, printable(received.text(), 500));
    }
    return ownership::ours;
}

task<void> check_server(wait_context& requester, const lock_context& lock, std::size_t index, wait_limit& limit) {
    auto& client = lock.client(index);
    const auto begun = clock::now();
    // With Sentinel or a Cluster, the first round may only discover the key's server. The second checks that server.
    for (int round = 0; round < 2 && !is_server_checked(lock, index); ++round) {
        const auto probe = client.checks().start(lock, index);
        probe->add_waker(requester.get_waker());
        const bool is_done = co_await await_call(requester, lock.clients_of(index), *probe, limit);
        try {
            if (!is_done) throw no_reply(client, *probe, requester.is_stopped() ? clock::time_point::min() : begun);
            read_server_check(lock, *probe);
        } catch (const error& failure) {
            throw not_in_doubt(failure);
        }
    }
}

bool allows_plain_fences(const lock_context& lock, std::size_t index) {
    return !needs_fence_test(lock, index) || lock.client(index).checks().allows_plain_fences();
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
