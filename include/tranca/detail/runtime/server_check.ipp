#include <tranca/detail/runtime/server_check.hpp>

namespace tranca::inline v2::detail {

namespace {

// With two servers, a proxy that ignores hash tags passes the check once in a million times.
constexpr std::size_t test_keys = 20;

// A script creates streams. A plain XADD must find each of them.
request fence_test(std::string_view key_prefix) {
    std::vector keys{fmt::format("{}probe-{}", key_prefix, token::generate().text())};
    while (keys.size() <= test_keys)
        keys.push_back(helper_key(keys.front(), "probe") + std::to_string(keys.size()));
    auto commands = script::with_text(scripts::probe_create_streams.call(keys));
    for (const auto& stream : std::span{keys}.subspan(1))
        commands.add("XADD", stream, "NOMKSTREAM", "MAXLEN", 0, "*", "f", 1);
    return std::move(commands.add_request(script::with_text(scripts::probe_delete_streams.call(keys))));
}

// Empty: the server was unavailable, so try again. A lost connection counts: twemproxy closes it at the first XADD.
std::optional<bool> result_of_fence_test(call& answered) {
    if (const auto failure = answered.failure()) {
        const bool is_answer = is_final(failure->reason()) || failure->reason() == errc::connection_lost;
        return is_answer && answered.was_written() ? std::optional{false} : std::nullopt;
    }
    const auto is_id = [](const reply& received) { return received.type() == reply_view::kind::text; };
    return std::ranges::all_of(std::span{answered.replies()}.subspan(1, test_keys), is_id);
}

// Sentinels and the nodes of a Cluster name real servers.
bool may_be_a_proxy(const client_state& client) { return client.where().servers == endpoint::deployment::single; }

bool needs_fence_test(const lock_context& lock, std::size_t index) {
    return lock.has_plain_fences && may_be_a_proxy(lock.client(index));
}

// One bit for each kind of lock, with and without the test of fences. 0: its server may be replaced.
unsigned check_bit(const lock_context& lock, std::size_t index) {
    if (lock.client(index).where().servers != endpoint::deployment::single) return 0;
    return (lock.has_plain_fences ? 2U : 1U) << (2 * static_cast<unsigned>(lock.commands_of(index).type()));
}

// An extension and a release for a token that holds nothing. The release is sent as text, which needs the right to
// EVAL. Afterwards the server knows the scripts by their hashes.
request rights_test(const protocol& commands) {
    const auto nobody = token::generate();
    auto probe = commands.extend(nobody, milliseconds{1'000});
    probe.add_request(script::with_text(scripts::probe_version.call({commands.name().bytes()})));
    return std::move(probe.add_request(script::with_text(commands.probe(nobody))));
}

// Before version 7.2, Redis does not say which key it has refused.
error lack_of_rights(const lock_context& lock, std::string_view refusal) {
    auto text = "the account may not release or renew it: " + printable(refusal, 500);
    if (refusal.find("key") != refusal.npos)
        text += fmt::format("; it needs all keys that begin with \"{}\"", lock.name().printable());
    return {errc::no_permission, text};
}

}  // namespace

// These two take the result of a test that has ended. Call them with `mutex_` locked.

server_checks::probe& server_checks::rights_for(const lock_context& lock, std::size_t index) {
    auto& rights = rights_[{lock.commands_of(index).type(), lock.client(index).address_for(lock.name(index).bytes())}];
    if (rights.running && rights.running->is_done()) rights.result = !std::exchange(rights.running, nullptr)->failure();
    return rights;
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
    if (rights_for(lock, index).result != true) return false;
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
    auto& rights = rights_for(lock, index);
    if (rights.running) return rights.running;
    if (needs_fence_test(lock, index) && !plain_fences().result.has_value() && !plain_fences_.running)
        plain_fences_.running = send(fence_test(lock_key.substr(0, lock.prefix_size)), {});
    return rights.running =
               send(rights_test(lock.commands_of(index)), {.slot = client.slot_of(lock_key), .is_idempotent = true});
}

std::int64_t read_rights(const lock_context& lock, call& probe) {
    if (probe.replies().empty()) throw *probe.failure();
    for (const auto& received : probe.replies()) {
        const auto reason = reason_in(received);
        if (received.is_error() && received.text().starts_with("UNSUPPORTED server version"))
            throw error(errc::server, "the client tier needs Redis 6.2 or later; tranca::basic also works with 6.0");
        if (reason == errc::no_permission) throw lack_of_rights(lock, received.text());
        if (is_server_state(reason)) throw error(reason, printable(received.text(), 500));
    }
    return 1;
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
            read_rights(lock, *probe);
        } catch (const error& failure) {
            throw not_in_doubt(failure);
        }
    }
}

bool allows_plain_fences(const lock_context& lock, std::size_t index) {
    return !needs_fence_test(lock, index) || lock.client(index).checks().allows_plain_fences();
}

}  // namespace tranca::inline v2::detail
