// Implements guard::transaction() and guard::commit() for a lease.

#include <tranca/managed/detail/runtime/lease.hpp>

#include <tranca/detail/protocol/scripted_transaction.hpp>
#include <tranca/managed/detail/protocol/mutex_protocol.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// Throws errc::invalid_argument if the lock or a command is not supported.
request transaction_request(const lease& held, const std::vector<command_words>& commands, bool releases) {
    const auto& lock = held.context();
    if (!lock.allows_transactions) reject_argument("only a mutex, recursive_mutex or multi_mutex supports this");
    require_commands(commands);

    std::vector<std::string> keys;
    std::vector<std::string> arguments{releases ? "release" : "keep", std::to_string(lock.key_count())};
    for (std::size_t index = 0; index < lock.key_count(); ++index) {
        keys.emplace_back(lock.name(index).bytes());
        arguments.push_back(static_cast<const mutex_protocol&>(lock.commands_of(index)).value_for(held.owner(index)));
    }
    if (releases) keys.assign(lock.commands_of().all_keys().begin(), lock.commands_of().all_keys().end());

    scripted_transaction script{commands, std::move(keys), std::move(arguments)};
    if (lock.client().is_cluster()) script.guard_against_migration(helper_key(lock.name().bytes(), "absent"));
    const auto slot = lock.client().slot_of(lock.name().bytes());
    for (const auto& each : script.keys()) {
        if (lock.client().slot_of(each) != slot)
            reject_argument("\"{}\" is in another hash slot; give all keys the hash tag of the lock", printable(each));
    }
    return scripts::mutex_transaction.call(script.keys(), script.arguments());
}

}  // namespace

// The script does not release if the next holder is in this process, because passing the lease on needs no request.
bool lease::can_release_in_script() const {
    const bool will_pass_on = held() && context_->queues && context_->queue().has_waiters() && may_have_successor();
    return context_->key_count() == 1 && !will_pass_on;
}

reply lease::run_transaction(const command_list& commands, bool is_commit) try {
    const auto words = words_of(commands);
    const bool script_releases = is_commit && can_release_in_script();
    auto script = transaction_request(*this, words, script_releases);
    const bool has_begun = begin_transaction(is_commit);
    if (!has_begun) throw_lock_not_held(context_->name().bytes());
    const scope_exit end{[&] {
        if (is_commit) end_commit();
    }};

    auto result = send_transaction(std::move(script));
    if (result.is_nil()) throw_lock_not_held(context_->name().bytes());
    require_all_succeeded(result[0], words);
    if (script_releases) on_released_by_transaction(is_unfinished(result));
    else if (is_commit) release();
    return std::move(result)[0].share();
} catch (const lease_lost&) {
    throw;
} catch (const error& failure) {
    throw context_->wrap_error("run a transaction under", failure);
}

// Unless a failure proves that the script did not run, the lease is given up. The script may have released it, or may
// still arrive and overwrite the holder's later writes.
owned_reply lease::send_transaction(request script) {
    constexpr const char* unknown_outcome = "the outcome of a transaction is unknown";
    const scope_exit end{[&] { end_transaction(); }};
    try {
        const auto answered = run_at_most_once(context_->clients.front(), std::move(script), script_author::library);
        auto& result = answered->replies().front();
        if (result.is_error()) throw in_doubt_if(*answered->failure(), may_follow_execution(result.text()));
        const bool has_replies = result.type() == reply_view::kind::array && result.size() > 0;
        if (!has_replies && !result.is_nil()) throw error(errc::protocol, "expected an array", effect::in_doubt);
        if (result.is_nil()) mark_lost("a transaction found that the lock was gone");
        return std::move(result);
    } catch (const error& failure) {
        if (failure.in_doubt()) mark_lost(unknown_outcome);
        throw;
    } catch (...) {
        mark_lost(unknown_outcome);
        throw;
    }
}

void lease::on_released_by_transaction(bool is_unfinished) noexcept {
    if (is_unfinished) detail::release_in_background(*context_, 0, owner(), /*acquire_may_arrive_late=*/false);
    const auto ended = begin_release();
    if (!ended) return;  // Another thread has released the guard in the meantime.
    leave_local_queue();
    if (acquired_.acquire_may_arrive_late) repeat_release(*context_, 0, acquired_.keys.front().first_owner(), nullptr);
    end_release({.value = ownership::ours});
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
