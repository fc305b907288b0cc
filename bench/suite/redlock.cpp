// One thread acquires and releases a redlock on five masters, which are all healthy, or of which one is frozen.
//
// The baseline writes to all masters and then reads their replies. It has no timeouts, so it is told to leave out the
// silent master, which the other libraries have to cope with.

#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

class redlock_baseline final : public lock {
public:
    redlock_baseline(const std::string& name, const client_settings& settings, std::size_t silent)
        : majority_(settings.servers.size() / 2 + 1),
          key_("lock:" + name),
          ttl_(std::to_string(settings.lease.count())) {
        for (std::size_t i = 0; i < settings.servers.size() - silent; ++i) {
            masters_.emplace_back(settings.servers[i]);
            release_script_ = masters_.back().load(compare_and_delete);
        }
    }

    void acquire() override {
        token_ = random_token();
        const bool is_won = ask_all({"SET", key_, token_, "NX", "PX", ttl_});
        if (!is_won) throw std::runtime_error("an uncontended lock is busy");
    }

    bool release() override { return ask_all({"EVALSHA", release_script_, "1", key_, token_}); }

private:
    // Returns whether a majority has agreed.
    bool ask_all(const raw_connection::command& request) {
        for (auto& master : masters_) {
            master.send(request);
            master.flush();
        }
        std::size_t votes = 0;
        for (auto& master : masters_) {
            const auto answer = master.receive();
            if (answer.succeeded()) ++votes;
        }
        return votes >= majority_;
    }

    std::vector<raw_connection> masters_;
    std::size_t majority_;
    std::string key_;
    std::string ttl_;
    std::string release_script_;
    std::string token_;
};

lock_factory make_quorum(const client_settings& settings) {
    const quorum masters{connect_to_all(settings.servers)};
    return [=](const std::string& name) {
        return std::make_unique<tranca_lock<redlock>>(redlock{masters, name, {.ttl = settings.lease}});
    };
}

bool add_redlock(const std::string& title, std::size_t silent) {
    const auto make_baseline = [=](const client_settings& settings) -> lock_factory {
        return [=](const std::string& name) { return std::make_unique<redlock_baseline>(name, settings, silent); };
    };
    return add_with_peers(title, {.servers = deployment::masters, .silent_servers = silent},
                          {{"raw_hiredis", make_baseline}, {"tranca", make_quorum}});
}

const bool redlocks = add_redlock("redlock_healthy", 0) && add_redlock("redlock_one_silent", 1);

}  // namespace
}  // namespace tranca::bench
