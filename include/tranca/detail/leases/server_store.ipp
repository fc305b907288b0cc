#pragma once

#include <tranca/detail/leases/server_store.hpp>

#include <algorithm>
#include <utility>

#include <tranca/detail/protocol/scripted_transaction.hpp>
#include <tranca/detail/session/round_trip.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE server_store::server_store(const connection& server, std::vector<std::string> all_keys,
                                         std::optional<lease_terms> terms)
    : holder_store(server.state_, std::move(all_keys), terms),
      redis(*server.state_->redis),
      failures_(server.state_->failures) {}

TRANCA_INLINE server_store::server_store(const connection& server, std::string_view prefix, std::string_view name,
                                         std::optional<lease_terms> terms)
    : server_store(server, std::vector{checked_key(prefix, name)}, terms) {}

TRANCA_INLINE const unconfirmed_releases& server_store::unconfirmed() const { return failures_.releases.get(); }

// The check releases an owner token that holds nothing.
TRANCA_INLINE void server_store::check_permissions() const {
    const unsigned bit = 1U << static_cast<unsigned>(permissions());
    if ((redis.checked_permissions & bit) != 0) return;
    query([this] { return run_script(release_command(new_owner_token())); });
    redis.checked_permissions |= bit;
}

// If a single server still has the owner token, nobody else can have held the lock in between. Unlike in a redlock, an
// extension therefore counts even if its answer arrives after the old lease has ended.
TRANCA_INLINE std::chrono::nanoseconds server_store::run_extension(
    const std::string& owner, std::optional<std::chrono::nanoseconds> /*old_end*/) const {
    return begin(operation::repeatable).run([&] {
        const auto new_end = new_lease_end();
        const bool is_held = send_extension(owner);
        return is_held ? new_end : os::time_with_suspensions();
    });
}

TRANCA_INLINE bool server_store::send_extension(const std::string& owner) const {
    return run_script(extend_command(owner)) == ownership::ours;
}

TRANCA_INLINE release_outcome server_store::run_release(const std::string& owner) const {
    auto retries = begin(operation::repeatable);
    const auto found = retries.run([&] { return run_script(release_command(owner), as_release()); });
    return {found, retries.outcome() == effect::in_doubt || redis.may_resend()};
}

TRANCA_INLINE void server_store::release_later(const std::string& owner) const noexcept {
    try {
        const auto now = os::time_with_suspensions();
        const auto expiry = has_ttl() ? now + ttl() : (std::chrono::nanoseconds::max)();
        failures_.releases.get().add({key, release_command(owner), expiry}, now);
    } catch (...) {
        // Without memory, the lock is left to expire.
    }
}

// Runs a release or extension. A key that was overwritten with another type of value counts as having another owner.
// The scripts are so short that EVALSHA, which needs a fallback, would gain little.
TRANCA_INLINE ownership server_store::run_script(const arguments& eval, const send_options& options) const {
    try {
        return to_ownership(redis.command(words_of(eval), options).integer());
    } catch (const error& failure) {
        if (failure.reason() == errc::wrong_type && (!failure.in_doubt() || redis.may_resend()))
            return ownership::foreign;
        throw;
    }
}

// A commit ends by deleting the keys of its lock, so whatever its commands have stored in those keys would be lost.
inline void reject_writes_to_lock(const std::vector<command_words>& commands,
                                  const std::vector<std::string>& lock_keys) {
    for (const auto& command : commands) {
        const auto written = keys_written_by(command);
        const auto found = std::find_first_of(written.begin(), written.end(), lock_keys.begin(), lock_keys.end());
        if (found == written.end()) continue;
        throw error(errc::invalid_argument,
                    printable(command.front(), 30) + " writes to \"" + printable(*found) +
                        "\", which is the lock's own key and is deleted by commit(); the prefix option replaces "
                        "\"lock:\", so use a prefix such as \"staging:lock:\", or another name for the lock");
    }
}

TRANCA_INLINE prepared_transaction server_store::prepare_transaction(const std::string& owner,
                                                                     const std::vector<command_words>& commands,
                                                                     bool releases) const {
    require_commands(commands);
    auto wake = wake_up_after_commit();
    scripted_transaction request{
        commands, keys, {owner, releases ? "release" : "keep", std::to_string(keys.size()), wake.queue_suffix}};
    if (releases) reject_writes_to_lock(commands, keys);
    if (redis.may_resend())
        throw error(errc::invalid_argument, "the connection must forward with delivery::at_most_once");
    const auto has_hash_tag = [](const std::string& each) { return each.find('{') != std::string::npos; };
    const bool may_be_in_cluster = std::any_of(request.keys().begin(), request.keys().end(), has_hash_tag);
    if (may_be_in_cluster) request.guard_against_migration(key + ":{" + key + "}:absent");
    return [this, request = std::move(request), wake = std::move(wake)] {
        return run_transaction(request, wake.function);
    };
}

// The writes must not be applied twice, so `recovery` repeats this request only if it has certainly not run.
TRANCA_INLINE std::optional<commit_outcome> server_store::run_transaction(const scripted_transaction& request,
                                                                          std::string_view wake_function) const {
    constexpr std::string_view check_and_run = R"lua(
local owner, action, lock_count, queue_suffix = ARGV[1], ARGV[2], tonumber(ARGV[3]), ARGV[4]
for i = 1, lock_count do
  if redis.pcall('GET', KEYS[i]) ~= owner then return nil end
end
local replies, succeeded = run_commands(5)
if replies.err then return replies end
if not succeeded or action ~= 'release' then return {replies, 0} end
local deleted = redis.pcall('DEL', unpack(KEYS, 1, lock_count))
if queue_suffix ~= '' then pcall(wake, KEYS[1] .. queue_suffix) end
return {replies, deleted == lock_count and 1 or 0}
)lua";
    // Some clients of the application cannot tell that the server has closed an idle socket. A script that is sent on
    // such a socket would end in doubt, so a GET, which can safely be repeated, goes first.
    if (redis.may_be_stale()) query([this] { return redis.pipeline({command_words{"GET", key}}); });

    const auto script = std::string{wake_function}.append(run_commands_function).append(check_and_run);
    const auto result = begin(operation::commit).run([&] {
        auto answer = redis.pipeline({request.eval(script)}).front();
        if (!answer.is_error()) return answer;
        throw hiredis::to_error(answer.text(), may_follow_execution(answer.text()) ? effect::in_doubt : effect::none);
    });
    if (result.is_nil()) return std::nullopt;
    const bool is_pair = result.size() == 2 && result[1].native_handle().type == REDIS_REPLY_INTEGER;
    if (!is_pair) throw error(errc::protocol, "expected a pair", effect::in_doubt);
    return commit_outcome{result[0], result[1].integer() == 1};
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
