#pragma once

// Adapts tranca to the `library` interface that workloads use.

#include <memory>
#include <string>
#include <utility>

#include <tranca/tranca.hpp>

#include "support/library.hpp"

namespace tranca::bench {

/// Adapts a lock or a semaphore.
template <class Primitive>
class tranca_lock : public lock {
public:
    explicit tranca_lock(Primitive primitive) : primitive_(std::move(primitive)) {}

    void acquire() override { held_ = primitive_.acquire(); }
    bool release() override { return held_.release() == release_result::released; }

protected:
    Primitive primitive_;

private:
    decltype(primitive_.acquire()) held_;
};

/// A px_lock that can also update data, which it does with reading() and commit().
class committing_px_lock final : public tranca_lock<px_lock> {
public:
    using tranca_lock::tranca_lock;

    bool increment(const std::string& key) override {
        auto held = primitive_.reading({{"GET", key}}).acquire();
        try {
            held.commit({{"SET", key, successor(held.replies()[0].text())}});
            return true;
        } catch (const lease_lost&) {
            return false;
        }
    }
};

/// Returns px_lock with one connection per thread. The workload sets the TTL.
inline library tranca_px_lock(const std::string& title = "tranca_px_lock", const lock_options& polling = {}) {
    const auto make_client = [=](const client_settings& settings) -> lock_factory {
        const connection redis{settings.servers.front()};
        auto options = polling;
        options.ttl = settings.lease;
        return [=](const std::string& name) {
            return std::make_unique<committing_px_lock>(px_lock{redis, name, options});
        };
    };
    return {.name = title, .make_client = make_client, .thread_safe = false};
}

}  // namespace tranca::bench
