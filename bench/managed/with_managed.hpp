#pragma once

// Adapts the managed locks to the `library` interface that workloads use.
//
//     with_tranca("tranca", [](const client& redis, const std::string& name, const client_settings& settings) {
//         return semaphore{redis, name, settings.limit};
//     })

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/client.hpp>
#include <tranca/managed/mutex.hpp>
#include <tranca/managed/semaphore.hpp>

#include "support/library.hpp"
#include "support/with_core.hpp"

namespace tranca::bench {

using namespace managed;
using managed::acquirable;
using managed::guard;

/// Converts the address, credentials and timeouts of a single server for managed::client.
inline endpoint endpoint_of(const tranca::connection_options& server) {
    return {.kind = server.unix_socket.empty() ? endpoint::transport::tcp : endpoint::transport::unix_socket,
            .host = server.host,
            .port = static_cast<std::uint16_t>(server.port),
            .path = server.unix_socket,
            .user = server.user,
            .password = server.password,
            .database = server.database,
            .connect_timeout = server.connect_timeout,
            .command_timeout = server.command_timeout};
}

/// A managed lock that can also update data, which it does with commit().
class committing_lock final : public tranca_lock<acquirable> {
public:
    committing_lock(client& redis, acquirable primitive) : tranca_lock(std::move(primitive)), redis_(redis) {}

    bool increment(const std::string& key) override {
        auto held = primitive_.acquire();
        try {
            held.commit({{"SET", key, successor(redis_.command("GET", key).text())}});
            return true;
        } catch (const lease_lost&) {
            return false;
        }
    }

private:
    client& redis_;
};

using primitive_factory = std::function<acquirable(const client&, const std::string& name, const client_settings&)>;

/// Wraps a primitive as a library. If the settings list several servers, they are treated as a Cluster.
inline library with_tranca(std::string label, const primitive_factory& make_primitive) {
    const auto make_client = [make_primitive](const client_settings& settings) -> lock_factory {
        auto where = endpoint_of(settings.servers.front());
        if (settings.servers.size() > 1) {
            where.servers = endpoint::deployment::cluster;
            where.seeds = {{where.host, where.port}};
        }
        return [=, redis = std::make_shared<client>(where)](const std::string& name) {
            return std::make_unique<committing_lock>(*redis, make_primitive(*redis, name, settings));
        };
    };
    return {std::move(label), make_client};
}

inline library tranca_mutex(fencing fence = fencing::on) {
    return with_tranca(fence == fencing::on ? "tranca" : "tranca_unfenced",
                       [fence](const client& redis, const std::string& name, const client_settings& settings) {
                           return mutex{redis, name, {.ttl = settings.lease, .fencing = fence}};
                       });
}

inline library tranca_semaphore() {
    return with_tranca("tranca", [](const client& redis, const std::string& name, const client_settings& settings) {
        return semaphore{redis, name, settings.limit, {.ttl = settings.lease}};
    });
}

}  // namespace tranca::bench
