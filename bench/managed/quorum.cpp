// One thread acquires and releases a lock on five independent servers (Redlock).

#include <tranca/managed/quorum_mutex.hpp>

#include "managed/with_managed.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// A minimal Redlock that queries the masters in parallel, by writing to all of them before it reads any reply.
class quorum_baseline final : public lock {
public:
    quorum_baseline(const std::string& name, const client_settings& settings)
        : masters_(settings.servers.begin(), settings.servers.end()),
          key_("lock:" + name),
          ttl_(std::to_string(settings.lease.count())) {
        for (auto& master : masters_)
            release_script_ = master.load(compare_and_delete);
    }

    void acquire() override {
        token_ = random_token();
        while (!majority_accepts({"SET", key_, token_, "NX", "PX", ttl_})) {
            release();
            sleep_before_retry();
        }
    }

    bool release() override { return majority_accepts({"EVALSHA", release_script_, "1", key_, token_}); }

private:
    bool majority_accepts(const raw_connection::command& command) {
        for (auto& master : masters_) {
            master.send(command);
            master.flush();
        }
        std::size_t votes = 0;
        for (auto& master : masters_)
            if (master.receive().succeeded()) ++votes;
        return votes > masters_.size() / 2;
    }

    std::vector<raw_connection> masters_;
    std::string key_;
    std::string ttl_;
    std::string release_script_;
    std::string token_;
};

lock_factory make_quorum_baseline(const client_settings& settings) {
    return [settings](const std::string& name) { return std::make_unique<quorum_baseline>(name, settings); };
}

lock_factory make_quorum_clients(const client_settings& settings) {
    const auto masters = std::make_shared<std::vector<client>>();
    for (const auto& server : settings.servers)
        masters->emplace_back(endpoint_of(server));
    // The default timeout of 50 ms is too short for a busy machine.
    const quorum_options options{.ttl = settings.lease, .time_limit = settings.lease / 10};
    return [=](const std::string& name) {
        return std::make_unique<tranca_lock<acquirable>>(quorum_mutex{*masters, name, options});
    };
}

const bool five_masters = add("quorum", {.servers = deployment::masters},
                              {{"raw_hiredis", make_quorum_baseline, false}, {"tranca", make_quorum_clients}});

}  // namespace
}  // namespace tranca::bench
