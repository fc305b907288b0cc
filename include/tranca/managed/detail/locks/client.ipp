#include <tranca/managed/client.hpp>

#include <tranca/detail/protocol/hiredis.hpp>
#include <tranca/managed/detail/runtime/round_trip.hpp>

namespace tranca::inline TRANCA_ABI::managed {

client::client(std::string_view url, client_options options) : client(endpoint::parse(url), std::move(options)) {}

client::client(endpoint where, client_options options)
    : state_(std::make_shared<detail::client_state>(std::move(where), std::move(options))),
      event_scope_(state_->open_event_scope()) {
    detail::require_matching_hiredis(HIREDIS_MAJOR);
}

endpoint client::single_server(std::string_view host, std::int64_t port) {
    if (port < 1 || port > 65'535) detail::reject_argument("the port ({}) must be from 1 to 65535", port);
    return {.host = std::string{host}, .port = static_cast<std::uint16_t>(port)};
}

client& client::operator=(client&& other) noexcept {
    if (this == &other) return *this;
    if (state_) state_->close();
    state_ = std::move(other.state_);
    event_scope_ = std::move(other.event_scope_);
    return *this;
}

client::~client() {
    if (state_) state_->close();
}

// Rejects commands such as WATCH, which would silently have no effect because the next one may use another connection.
static void add_stateless(detail::request& commands, const arguments& command) {
    const auto words = detail::words_of(command);
    detail::require_name(words);
    commands.add_all(words);
    if (detail::changes_state(words))
        detail::reject_argument(
            "{}: commands that change the state of a connection are not supported; use transaction(), a script, or the "
            "options of the URL",
            commands.describe(commands.size() - 1));
}

static reply run_for_user(const std::shared_ptr<detail::client_state>& state, const detail::request& commands) {
    const auto answered = detail::run_at_most_once(state, commands, detail::script_author::application);
    const auto replies = answered->replies();
    const auto failure = answered->failure();
    if (!failure) return std::move(replies.back()).share();
    // An error inside the reply to EXEC comes from Redis itself, whatever its wording.
    const auto failed = std::ranges::find_if(replies, &detail::owned_reply::is_error);
    const auto text = failed == replies.end() ? std::string_view{} : failed->text();
    const auto words = detail::split_commands(commands);
    const bool is_partial = detail::is_transaction(commands) ? detail::has_partly_run(replies)
                                                             : detail::has_script_started(words.front().front(), text);
    const auto cause = detail::for_application(*failure, text);
    const error redacted{cause.reason(), detail::without_values(cause, words)};
    throw detail::in_doubt_if(redacted, cause.in_doubt() || is_partial);
}

reply client::command(const arguments& name_and_arguments) {
    detail::request encoded;
    add_stateless(encoded, name_and_arguments);
    return run_for_user(state_, encoded);
}

reply client::transaction(const command_list& commands) {
    detail::request encoded;
    for (const auto& each : commands)
        add_stateless(encoded, each);
    return run_for_user(state_, detail::as_transaction(encoded));
}

const endpoint& client::where() const noexcept { return state_->where(); }

endpoint client::server(std::string_view slot_key) const { return where().at(state_->address_for(slot_key)); }

}  // namespace tranca::inline TRANCA_ABI::managed
