#pragma once

// Adapts tranca's primitives to the `library` interface that workloads use.
//
//     with_tranca("tranca", [](const client& redis, const std::string& name, const client_settings& settings) {
//         return semaphore{redis, name, settings.limit};
//     })

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <tranca/acquirable.hpp>
#include <tranca/client.hpp>
#include <tranca/mutex.hpp>
#include <tranca/semaphore.hpp>

#include "support/library.hpp"
#include "support/servers.hpp"

namespace tranca::bench {

template <class Primitive = acquirable>
class tranca_lock final : public lock {
public:
    explicit tranca_lock(Primitive primitive) : primitive_(std::move(primitive)) {}

    void acquire() override { held_ = primitive_.acquire(); }
    bool release() override { return held_.release() == release_result::released; }

private:
    Primitive primitive_;
    decltype(primitive_.acquire()) held_;
};

using primitive_factory = std::function<acquirable(const client&, const std::string& name, const client_settings&)>;

/// Wraps a primitive as a library. If the settings list several servers, they are treated as a Cluster.
inline library with_tranca(std::string label, const primitive_factory& make_primitive) {
    const auto make_client = [make_primitive](const client_settings& settings) -> lock_factory {
        auto where = settings.servers.front();
        if (settings.servers.size() > 1) {
            where.servers = endpoint::deployment::cluster;
            where.seeds = {{where.host, where.port}};
        }
        return [=, redis = std::make_shared<client>(where)](const std::string& name) {
            return std::make_unique<tranca_lock<>>(make_primitive(*redis, name, settings));
        };
    };
    return {std::move(label), make_client};
}

inline library tranca_mutex(fencing fence = fencing::on) {
    return with_tranca(fence == fencing::on ? "tranca" : "tranca_unfenced",
                       [fence](const client& redis, const std::string& name, const client_settings& settings) {
                           return mutex{redis, name, {.lease = {.ttl = settings.lease}, .fencing = fence}};
                       });
}

inline library tranca_semaphore() {
    return with_tranca("tranca", [](const client& redis, const std::string& name, const client_settings& settings) {
        return semaphore{redis, name, settings.limit, {.lease = {.ttl = settings.lease}}};
    });
}

}  // namespace tranca::bench
