#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <tranca/detail/session/discovery.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The session of a `redis-sentinel://` URL, which sends each request to whichever server the sentinels name.
class sentinel_session final : public discovering_session<node> {
public:
    explicit sentinel_session(const connection_options& settings) : discovering_session(settings, milliseconds{250}) {
        auto login = settings;
        login.user = settings.sentinel_user;
        login.password = settings.sentinel_password;
        login.fetch_password = nullptr;
        for (const auto& each : settings.sentinels)
            sentinels_.push_back(std::make_shared<node>(login, each));
    }

    std::vector<reply> pipeline(const std::vector<command_words>& commands, const undo_command& undo) override {
        return current_route()->requests.pipeline(commands, undo);
    }

private:
    struct answer {
        server_address master;
        std::int64_t epoch = 0;  // Grows with each failover.
    };

    node_ptr master_of(std::string_view /*key*/) override { return current_route(); }

    void update(node_ptr& master) override {
        const auto address = ask_majority(master != nullptr);
        if (master && master->is_at(address)) return;

        master.reset();  // The old master must not be used, even if its successor cannot be.
        const auto successor = std::make_shared<node>(options(), address);
        const auto role = successor->requests.pipeline({command_words{"ROLE"}}, {}).front();
        const bool is_replica = !role.is_error() && role[0].text() != "master";  // An ACL may deny the command.
        if (is_replica) throw error(errc::read_only, "the sentinels name a replica, " + printable(address.host));
        master = successor;
    }

    // A sentinel may have missed a failover, so the newest answer of a majority wins. If fewer answer, they must not be
    // behind what this session has already seen.
    server_address ask_majority(bool has_master) {
        std::vector<answer> answers;
        const auto is_majority = [&] { return answers.size() > sentinels_.size() / 2; };
        ask_in_turn(sentinels_, has_master, [&](node& sentinel) {
            answers.push_back(ask(sentinel));
            return is_majority();
        });
        const auto by_epoch = [](const answer& a, const answer& b) { return a.epoch < b.epoch; };
        const auto newest = *std::max_element(answers.begin(), answers.end(), by_epoch);
        if (!is_majority() && newest.epoch < epoch_)
            throw error(errc::connect_failed, "only sentinels that have missed a failover have answered");
        epoch_ = newest.epoch;
        return newest.master;
    }

    // During a failover, SENTINEL MASTER has the new epoch with the old address. If an ACL denies it, the epoch is 0.
    answer ask(node& sentinel) const {
        const auto& name = options().master_name;
        const auto replies = sentinel.discovery.pipeline(
            {{"SENTINEL", "MASTER", name}, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name}}, {});
        const auto& fields = replies[0];
        const auto& address = replies[1];
        if (address.is_error()) throw error_from_reply(address.text());
        if (address.is_nil()) throw error(errc::unknown_master, printable(name));

        answer result{{address[0].text(), static_cast<int>(address[1].integer())}};
        for (std::size_t i = 0; i + 1 < fields.size(); i += 2)
            if (fields[i].text() == "config-epoch") result.epoch = fields[i + 1].integer();
        return result;
    }

    std::vector<node_ptr> sentinels_;
    std::int64_t epoch_ = 0;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
