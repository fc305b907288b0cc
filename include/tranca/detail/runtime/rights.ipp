#include <tranca/detail/runtime/rights.hpp>

namespace tranca::detail {

// An extension and a release for a token that holds nothing. The release is sent as text, which needs the right to
// EVAL. Afterwards the server knows both scripts by their hashes.
static request probe_for(const lease_commands& commands) {
    const auto nobody = token::generate();
    auto probe = commands.extend(nobody, milliseconds{1'000});
    return std::move(probe.add_request(script::with_text(commands.probe(nobody))));
}

std::shared_ptr<call> rights_checks::find_or_start(client_state& client, const lease_commands& commands) {
    auto& network = client.transport();
    const auto slot_key = commands.name().bytes();
    const std::lock_guard lock{mutex_};
    auto& [probe, has_passed] = checks_[{commands.type(), client.address_for(slot_key)}];
    if (probe && probe->is_done()) has_passed = !std::exchange(probe, nullptr)->failure();
    if (has_passed || probe) return probe;
    auto fresh = std::make_shared<call>(probe_for(commands),
                                        call_options{.slot = client.slot_of(slot_key), .is_idempotent = true});
    network.send(fresh);
    return probe = std::move(fresh);
}

// Before version 7.2, Redis does not say which key it has refused.
static error lack_of_rights(const lock_context& lock, std::string_view refusal) {
    auto text = "the account may not release or renew it: " + printable(refusal, 500);
    if (refusal.find("key") != refusal.npos)
        text += fmt::format("; it needs all keys that begin with \"{}\"", lock.name().printable());
    return {errc::no_permission, text};
}

std::int64_t read_rights(const lock_context& lock, call& probe) {
    if (probe.replies().empty()) throw *probe.failure();
    for (const auto& received : probe.replies()) {
        const auto reason = reason_in(received);
        if (reason == errc::no_permission) throw lack_of_rights(lock, received.text());
        if (is_temporary(reason)) throw error(reason, printable(received.text(), 500));
    }
    return 1;
}

bool has_rights(const lock_context& lock, std::size_t index) {
    return lock.client(index).rights().find_or_start(lock.client(index), lock.commands_of(index)) == nullptr;
}

task<void> require_rights(caller& requester, const lock_context& lock, std::size_t index, time_limits limits) {
    auto& client = lock.client(index);
    const auto begun = clock::now();
    // The second round is for a server that was found only by the first.
    for (int round = 0; round < 2; ++round) {
        const auto probe = client.rights().find_or_start(client, lock.commands_of(index));
        if (!probe) break;
        probe->add_waker(requester.get_waker());
        const bool is_done = co_await await_call(requester, lock.clients_of(index), *probe, limits);
        try {
            if (!is_done) throw no_reply(client, *probe, requester.is_stopped() ? clock::time_point::min() : begun);
            read_rights(lock, *probe);
        } catch (const error& failure) {
            throw not_in_doubt(failure);
        }
    }
}

}  // namespace tranca::detail
