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

private:
    struct answer {
        server_address master;
        std::int64_t epoch = 0;  // The master's config-epoch, which grows with each failover.
    };

    node_ptr master_for(const node_ptr& master, const std::vector<command_words>& /*commands*/) const override {
        return master;
    }

    void update(node_ptr& master) override {
        const auto [address, epoch] = ask_majority(master != nullptr);

        // A single address may stand for all sentinels, as a Kubernetes Service does, so a lower epoch than before may
        // come from a sentinel that has missed a failover. But the epoch also falls if all sentinels have lost their
        // state, so an answer with a lower epoch is believed once the known master is unreachable or demoted.
        const bool may_be_stale = sentinels_.size() == 1 && named_ && epoch < epoch_;
        const bool is_believed = !may_be_stale || !may_still_be_master(*named_);
        if (is_believed) {
            if (!named_ || !named_->is_at(address)) named_ = std::make_shared<node>(settings(), address);
            epoch_ = epoch;
        }
        if (master == named_) return;

        master.reset();  // Stop using the old master, even if the role check of its successor throws.
        if (is_replica(*named_))
            throw error(errc::read_only, "the sentinels name a replica, " + printable(named_->address.host));
        master = named_;
    }

    [[nodiscard]] static bool is_replica(node& server) {
        const auto role = server.requests.pipeline({command_words{"ROLE"}}, {}).front();
        return !role.is_error() && role[0].text() != "master";  // An ACL may deny the command.
    }

    // A server that accepts connections but does not answer may only be stalled.
    [[nodiscard]] static bool may_still_be_master(node& server) {
        try {
            return !is_replica(server);
        } catch (const error& failure) {
            return failure.reason() != errc::connect_failed;
        }
    }

    // A sentinel may have missed a failover, so this queries a majority and returns the answer with the highest epoch.
    // If only a minority answers, that epoch must be at least the last epoch that this session has believed.
    answer ask_majority(bool has_master) {
        std::vector<answer> answers;
        const auto is_majority = [&] { return answers.size() > sentinels_.size() / 2; };
        ask_in_turn(sentinels_, has_master, [&](node& sentinel) {
            answers.push_back(ask(sentinel));
            return is_majority();
        });
        const auto by_epoch = [](const answer& a, const answer& b) { return a.epoch < b.epoch; };
        auto newest = *std::max_element(answers.begin(), answers.end(), by_epoch);
        if (!is_majority() && newest.epoch < epoch_)
            throw error(errc::connect_failed, "only sentinels that have missed a failover have answered");
        return newest;
    }

    // During a failover, SENTINEL MASTER reports the new epoch with the old address, so the address is taken from
    // GET-MASTER-ADDR-BY-NAME. If an ACL denies SENTINEL MASTER, the epoch is 0.
    answer ask(node& sentinel) const {
        const auto& name = settings().master_name;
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
    node_ptr named_;  // The master in the last answer that was believed, even if it has not confirmed its role yet.
    std::int64_t epoch_ = 0;  // The epoch in the last answer that was believed.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
