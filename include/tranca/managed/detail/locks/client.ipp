#include <tranca/managed/client.hpp>

#include <tranca/detail/protocol/hiredis.hpp>
#include <tranca/managed/detail/runtime/round_trip.hpp>

namespace tranca::inline TRANCA_ABI::managed {

client::client(std::string_view url, client_options options) : client(endpoint::parse(url), std::move(options)) {}

client::client(endpoint where, client_options options)
    : state_(std::make_shared<detail::client_state>(std::move(where), std::move(options))),
      event_scope_(state_->open_event_scope()) {
    detail::require_matching_hiredis();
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

// The next command may use another connection, so state such as WATCH would silently have no effect.
static void require_stateless(const request& commands) {
    if (detail::changes_connection(commands))
        detail::reject_argument(
            "{}: commands that change the state of a connection are not supported; use transaction(), a script, or the "
            "options of the URL",
            commands.describe());
}

static reply run_for_user(const std::shared_ptr<detail::client_state>& state, const request& commands) {
    const auto answered = detail::run_at_most_once(state, commands, detail::script_author::application);
    const auto replies = answered->replies();
    const auto failure = answered->failure();
    if (!failure) return std::move(replies.back());
    // An error inside the reply to EXEC comes from Redis itself, whatever its wording.
    const auto failed = std::ranges::find_if(replies, &reply::is_error);
    const auto text = failed == replies.end() ? std::string_view{} : failed->text();
    const auto name = detail::split_commands(commands).front().front();
    const bool is_partial =
        detail::is_transaction(commands) ? detail::has_partly_run(replies) : detail::has_script_started(name, text);
    throw detail::in_doubt_if(detail::for_application(*failure, text), is_partial);
}

reply client::run(const request& command) {
    if (command.size() != 1)
        detail::reject_argument("{}: expected one command, but got {}", command.describe(), command.size());
    require_stateless(command);
    return run_for_user(state_, command);
}

reply client::transaction(const request& commands) {
    require_stateless(commands);
    return run_for_user(state_, detail::as_transaction(commands));
}

const endpoint& client::where() const noexcept { return state_->where(); }

endpoint client::server(std::string_view slot_key) const { return where().at(state_->address_for(slot_key)); }

}  // namespace tranca::inline TRANCA_ABI::managed
