// Asks the sentinels for their master. topology/sentinel_policy.hpp makes the decisions.

#include <tranca/managed/detail/net/discovery.hpp>

#include <tranca/managed/detail/net/failover_listener.hpp>
#include <tranca/managed/detail/net/query_runner.hpp>
#include <tranca/managed/detail/protocol/reply_fields.hpp>
#include <tranca/managed/detail/topology/sentinel_policy.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// During a failover, SENTINEL MASTER can show the new epoch with the old address. The address is therefore read by
// its own command, and after the epoch so that it is never older.
request sentinel_commands(const std::string& master_name) {
    request commands{"SENTINEL", "MASTER", master_name};
    commands.add("SENTINEL", "GET-MASTER-ADDR-BY-NAME", master_name);
    commands.add("SENTINEL", "MYID");
    commands.add("SENTINEL", "SENTINELS", master_name);
    return commands;
}

endpoint::address read_master(const reply_view& received) {
    if (received.is_error()) throw error(reason_in(received), printable(received.text(), 500));
    if (received.is_nil()) throw error(errc::unknown_master, "it does not monitor this master");
    const endpoint master{.host = std::string{received[0].text()},
                          .port = parse_integer<std::uint16_t>(received[1].text()).value_or(0)};
    master.validate();
    return address_of(master);
}

// Sentinels never forget a peer, so replaced ones accumulate as "s_down".
std::vector<discovery_source> read_peers(const reply_view& received) {
    std::vector<discovery_source> peers, unreachable;
    for (std::size_t i = 0; i < size_or_zero(received); ++i) {
        const auto fields = received[i];
        const auto port = parse_integer<std::uint16_t>(field_of(fields, "port"));
        if (!port) continue;
        const bool is_down = contains_words(field_of(fields, "flags"), "s_down");
        auto& list = is_down ? unreachable : peers;
        list.push_back({.name = {std::string{field_of(fields, "ip")}, *port},
                        .id = std::string{field_of(fields, "runid")},
                        .is_down = is_down});
    }
    peers.insert(peers.end(), unreachable.begin(), unreachable.end());
    return peers;
}

sentinel_answer read_sentinel_answer(std::span<const owned_reply> replies, const discovery_source&) {
    return {.master = read_master(replies[1]),
            .epoch = parse_integer<std::uint64_t>(field_of(replies[0], "config-epoch")),
            .id = std::string{text_or_empty(replies[2])},
            .peers = read_peers(replies[3])};
}

change_probe sentinel_probe(const std::string& master_name) {
    const auto summarize = [](const owned_reply& received) { return printable(read_master(received)); };
    return {request{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", master_name}, 1, summarize};
}

class sentinel_discovery final : public discovery {
public:
    sentinel_discovery(std::shared_ptr<connector> servers, const std::shared_ptr<connector>& sentinels,
                       sentinel_callback on_event)
        : servers_(std::move(servers)),
          on_event_(std::move(on_event)),
          runner_(sentinels, sentinel_commands(where_.master_name), read_sentinel_answer,
                  sentinel_probe(where_.master_name), where_.sentinel_timeout),
          listener_(sentinels, on_event_) {}

    topology discover(const discovery_request& wanted) override {
        policy_.begin_round(!wanted.failed.empty());
        const auto queries = runner_.run(policy_, wanted.cause, deadline_after(discovery_timeout(where_)));
        if (wanted.failed.empty() && policy_.disputes_master(queries)) on_event_(sentinel_event::failover);
        const auto result = policy_.conclude(queries, std::bind_front(&sentinel_discovery::check_role, this));
        if (where_.check_every > milliseconds::zero()) listener_.follow_one_of(result.announcers);
        return {slot_map{result.master}};
    }

    void disconnect() noexcept override {
        listener_.unsubscribe();
        runner_.disconnect();
    }

private:
    [[nodiscard]] std::optional<error> check_role(const endpoint::address& server) const {
        try {
            static_cast<void>(servers_->open(server, server_role::master));
            return std::nullopt;
        } catch (const error& failure) {
            return failure;
        }
    }

    const std::shared_ptr<connector> servers_;
    const sentinel_callback on_event_;
    const endpoint& where_ = servers_->where();
    sentinel_policy policy_{where_};
    query_runner<sentinel_answer> runner_;
    failover_listener listener_;
};

}  // namespace

endpoint sentinel_endpoint(const endpoint& where) {
    return {.kind = where.kind,
            .user = where.sentinel_user,
            .password = where.sentinel_password,
            .password_file = where.sentinel_password_file,
            .connect_timeout = where.sentinel_timeout,
            .command_timeout = where.sentinel_timeout,
            .tls = where.tls,
            .servers = where.servers,
            .seeds = where.seeds,
            .master_name = where.master_name,
            .check_every = where.check_every,
            .address_map = where.address_map};
}

std::unique_ptr<discovery> make_sentinel_discovery(std::shared_ptr<connector> servers,
                                                   std::function<credentials()> sentinel_credentials,
                                                   sentinel_callback on_event) {
    const auto sentinels =
        std::make_shared<connector>(sentinel_endpoint(servers->where()), std::move(sentinel_credentials));
    return std::make_unique<sentinel_discovery>(std::move(servers), sentinels, std::move(on_event));
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
