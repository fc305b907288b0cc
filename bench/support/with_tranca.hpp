#pragma once

// Adapts tranca to the `library` interface that workloads use.

#include <memory>
#include <string>
#include <utility>

#include <tranca/tranca.hpp>

#include "support/library.hpp"

namespace tranca::bench {

/// Adapts a lock or a semaphore, which is renewed if `Guard` is renewing_guard.
template <class Primitive, class Guard = guard>
class tranca_lock : public lock {
public:
    explicit tranca_lock(Primitive primitive) : primitive_(std::move(primitive)) {}

    void acquire() override { held_ = Guard{primitive_.acquire()}; }
    bool release() override { return held_.release() == release_result::released; }

protected:
    Primitive primitive_;

private:
    Guard held_;
};

/// A px_lock that can also update data, which it does with reading() and commit().
template <class Guard>
class committing_px_lock final : public tranca_lock<px_lock, Guard> {
public:
    using tranca_lock<px_lock, Guard>::tranca_lock;

    bool increment(const std::string& key) override {
        Guard held{this->primitive_.reading({{"GET", key}}).acquire()};
        try {
            held.commit({{"SET", key, successor(held.replies()[0].text())}});
            return true;
        } catch (const lease_lost&) {
            return false;
        }
    }
};

/// Returns px_lock with one connection per client, which its threads share. The workload sets the TTL.
template <class Guard = guard>
library tranca_px_lock(const std::string& title = "tranca_px_lock", const lock_options& polling = {}) {
    const auto make_client = [=](const client_settings& settings) -> lock_factory {
        const connection redis{settings.servers.front()};
        auto options = polling;
        options.ttl = settings.lease;
        return [=](const std::string& name) {
            return std::make_unique<committing_px_lock<Guard>>(px_lock{redis, name, options});
        };
    };
    return {.name = title, .make_client = make_client};
}

}  // namespace tranca::bench
