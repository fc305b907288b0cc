#include "managed/contract/deployment.hpp"

namespace tranca::testing {
namespace {

void skip_all_tests_without(const std::string& program) {
    if (is_installed(program)) return;
    std::cout << "missing tool: " << program << std::endl;
    std::exit(77);
}

constexpr std::size_t first_extra_shard = 100;  // No master uses an index this large.

}  // namespace

deployment::deployment(std::size_t master, const std::string& key) : servers_{&shared_server(master)} {
    const auto name = chosen_deployment();
    if (name == "twemproxy") {
        skip_all_tests_without("nutcracker");
        start_twemproxy(empty_server(first_extra_shard + master), key);
    } else if (name == "haproxy") {
        skip_all_tests_without("haproxy");
        // HAProxy is stateless and slow to start, so the tests share its instances.
        static std::map<std::size_t, std::shared_ptr<real_proxy>> running;
        if (!running[master]) running[master].reset(new real_proxy{real_proxy::haproxy(servers_.front()->tcp())});
        proxy_ = running[master];
    } else if (!name.empty() && name != "no_channels" && name != "one_ticket") {
        throw std::invalid_argument{"TRANCA_TEST_DEPLOYMENT is unknown: " + name};
    }
}

errc deployment::reported(errc direct) const {
    if (!proxy_) return direct;
    if (!is_sharded()) return direct == errc::connect_failed ? errc::connection_lost : direct;
    constexpr std::array reworded{errc::connect_failed, errc::busy_script, errc::loading, errc::out_of_memory};
    return std::ranges::count(reworded, direct) > 0 ? errc::unavailable : direct;
}

// Tries both orders of the shards until twemproxy routes `key` to the first server. Each order is tried twice, because
// a server that does not reserve its port, such as a benchmark's, may have taken the port of the proxy.
void deployment::start_twemproxy(redis_server& second, const std::string& key) {
    auto& server = *servers_.front();
    servers_.push_back(&second);
    std::vector shards{server.tcp(), second.tcp()};
    for (int attempt = 0; attempt < 4; ++attempt) {
        std::ranges::reverse(shards);
        server.checked_command({"SET", key, ""});
        proxy_.reset(new real_proxy{real_proxy::twemproxy(shards)});
        if (proxy_->raw().del(key) == 0) continue;
        server.checked_command({"CONFIG", "RESETSTAT"});
        return;
    }
    throw std::logic_error{"twemproxy sends " + key + " to neither server"};
}

}  // namespace tranca::testing
