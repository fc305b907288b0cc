#include <tranca/managed/elector.hpp>

#include <tranca/managed/detail/runtime/io_loop.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

using namespace detail;
using shared_client = std::shared_ptr<client_state>;

constexpr milliseconds election_retry_delay{500};
constexpr milliseconds watch_interval{500};

/// Publishes the leader's address on construction, and the end of its term on destruction.
class announcement {
public:
    /// @throws error if the announcement cannot be stored.
    announcement(const shared_client& client, std::string_view key, const term& current, const guard& held)
        : client_(client), key_(key), term_(current), held_(held) {
        send("-0", milliseconds{0}, held.safe_until());
    }
    announcement(const announcement&) = delete;
    announcement& operator=(const announcement&) = delete;
    ~announcement() {
        try {
            if (held_) send("-1", client_->options().max_clock_setback, clock::time_point::max());
        } catch (const error&) {
            // This is harmless, because leader() also checks who holds the lock.
        } catch (...) {
            client_->io().report_exception(key_);
        }
    }

private:
    void send(std::string_view suffix, milliseconds ttl, clock::time_point until) const {
        const auto id = std::to_string(term_.number).append(suffix);
        run_idempotent(
            client_,
            scripts::leader_announce.call({lease_of(held_)->context().name().bytes(), key_}, id, term_.address, ttl),
            until);
    }

    const shared_client& client_;
    std::string_view key_;
    const term& term_;
    const guard& held_;
};

// Throws the failure if a retry cannot help.
void pause_or_rethrow(const error& failure, const client_state& client, const std::stop_token& stop) {
    if (is_permanent(failure.reason()) || !client.was_reached()) throw failure;
    interrupt{stop, client.closing()}.wait_until(deadline_after(election_retry_delay));
}

}  // namespace

elector::elector(const client& redis, detail::lock_name name, const std::string& address,
                 const elector_options& options)
    : lock_(redis, name,
            {.ttl = options.ttl,
             .margin = options.margin,
             .renew_every = options.renew_every,
             .max_hold = options.max_hold,
             .prefix = options.prefix,
             .replicas = options.replicas,
             .label = label_or_default(address)}),
      address_(label_or_default(address)),
      announcements_(helper_key(lock_.main_key().bytes(), "leader")) {}

void elector::run(const std::stop_token& stop,
                  const std::function<void(const term& current, const std::stop_token& over)>& lead) const {
    const auto& client = lock_of(lock_)->context().clients.front();
    while (!stop.stop_requested()) {
        term current{.address = address_};
        guard held;
        std::optional<announcement> announced;
        try {
            held = lock_.try_acquire_until(clock::time_point::max(), stop);
            if (held.empty()) return;
            current.number = held.fence().value_or(0);
            announced.emplace(client, announcements_, current, held);
        } catch (const error& failure) {
            held.release();
            if (client->closing().stop_requested()) return;
            pause_or_rethrow(failure, *client, stop);
            continue;
        }
        std::stop_source over;
        const auto end = [&over] { over.request_stop(); };
        const stop_listener<> on_stop{stop, client->closing(), end};
        const std::stop_callback on_loss{held.lost(), end};
        lead(current, over.get_token());
        if (held) return;
    }
}

std::optional<term> elector::leader() const {
    const auto& client = lock_of(lock_)->context().clients.front();
    const auto replies = run_idempotent(client, scripts::leader_read.call({lock_.main_key().bytes(), announcements_}));
    if (replies[0].size() == 0 || replies[1].is_nil()) return std::nullopt;
    const auto entry = replies[0][0];
    const auto id = entry[0].text();
    term result{.address = std::string{entry[1][1].text()}};
    const auto* const end = std::from_chars(id.data(), id.data() + id.size(), result.number).ptr;
    // A new leader may hold the lock before it has announced itself.
    const auto holder = label_in(replies[1].text());  // "<token>-<address>"
    const bool has_lock = holder.size() == token::size + 1 + result.address.size() && holder.ends_with(result.address);
    const bool is_leading = has_lock && std::string_view{end, 2} == "-0";
    return is_leading ? std::optional{std::move(result)} : std::nullopt;
}

void elector::watch(const std::stop_token& stop,
                    const std::function<void(const std::optional<term>& now)>& changed) const {
    const auto& client = lock_of(lock_)->context().clients.front();
    const interrupt stopped{stop, client->closing()};
    std::optional<term> reported;
    bool is_first = true;
    // Polls, since a crash, an expiry or a lost key changes the leader without an announcement.
    while (!stopped.raised()) {
        std::optional<term> now;
        try {
            now = leader();
        } catch (const error& failure) {
            if (!stopped.raised()) pause_or_rethrow(failure, *client, stop);
            continue;
        }
        if (is_first || now != reported) changed(now);
        is_first = false;
        reported = std::move(now);
        stopped.wait_until(deadline_after(watch_interval));
    }
}

}  // namespace tranca::inline TRANCA_ABI::managed
