#include <tranca/client.hpp>

#include <tranca/detail/connection_pool.hpp>
#include <tranca/detail/script.hpp>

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

reply client::run(const request& command) {
    return pool_->with_connection(detail::resend::unsafe, detail::first_key(command), [&](detail::connection& redis) {
        redis.mode.allows_long_replies = true;
        auto received = redis.command(command);
        if (detail::changes_connection(command)) redis.retire();
        return received;
    });
}

reply client::transaction(const request& commands) {
    return pool_->with_connection(detail::resend::unsafe, detail::first_key(commands), [&](detail::connection& redis) {
        redis.mode.allows_long_replies = true;
        return redis.transaction(commands);
    });
}

const endpoint& client::where() const noexcept { return pool_->where(); }

endpoint client::server(std::string_view slot_key) const { return pool_->server(slot_key); }

}  // namespace tranca
