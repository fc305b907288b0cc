#include <tranca/client.hpp>

#include <tranca/detail/protocol/script.hpp>
#include <tranca/detail/runtime/connection_pool.hpp>

namespace tranca {

client::client(std::string_view url, client_options options) : client(endpoint::parse(url), std::move(options)) {}

client::client(endpoint where, client_options options)
    : pool_(std::make_shared<detail::connection_pool>(std::move(where), std::move(options))) {}

client& client::operator=(client&& other) noexcept {
    if (this == &other) return *this;
    if (pool_) pool_->close();
    pool_ = std::move(other.pool_);
    return *this;
}

client::~client() {
    if (pool_) pool_->close();
}

// `send`: connection::command or connection::transaction.
static reply run_for_user(detail::connection_pool& pool, const request& commands, auto send) {
    return pool.with_connection(detail::resend::unsafe, detail::first_key(commands), [&](detail::connection& redis) {
        redis.mode.allows_long_replies = true;
        redis.mode.is_last_use = detail::changes_connection(commands);
        return std::invoke(send, redis, commands, std::nullopt);
    });
}

reply client::run(const request& command) { return run_for_user(*pool_, command, &detail::connection::command); }

reply client::transaction(const request& commands) {
    return run_for_user(*pool_, commands, &detail::connection::transaction);
}

const endpoint& client::where() const noexcept { return pool_->where(); }

endpoint client::server(std::string_view slot_key) const { return pool_->server(slot_key); }

}  // namespace tranca
