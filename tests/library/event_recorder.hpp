// Records the events of a connection or quorum. This header must be valid C++17.
#pragma once

#include "library/library_fixture.hpp"

namespace tranca::testing {

class event_recorder {
public:
    struct entry {
        event::kind type;
        std::string key;
        std::string detail;
        std::chrono::nanoseconds elapsed;
        clock::time_point since;
    };

    template <class Client>
    explicit event_recorder(const Client& observed) {
        observed.on_event([shared = shared_](const event& reported) {
            const std::lock_guard lock{shared->mutex};
            shared->entries.push_back({reported.type, std::string{reported.key}, std::string{reported.detail},
                                       reported.elapsed, reported.since});
        });
    }

    [[nodiscard]] std::vector<entry> entries() const {
        const std::lock_guard lock{shared_->mutex};
        return shared_->entries;
    }

    /// Returns the names of the events so far, and forgets them. Checks that those of a hold have its key and start.
    [[nodiscard]] std::string take() {
        const std::lock_guard lock{shared_->mutex};
        std::string names;
        for (const auto& each : std::exchange(shared_->entries, {})) {
            if (each.type == event::kind::acquired) acquired_ = each;
            const auto name = std::string{to_string(each.type)};
            if (name == "lease_lost" || name.rfind("release", 0) == 0) {
                EXPECT_TRUE(each.key == acquired_.key && each.since == acquired_.since) << name;
            }
            names += (names.empty() ? "" : " ") + name;
        }
        return names;
    }

private:
    struct log {
        std::mutex mutex;
        std::vector<entry> entries;
    };

    const std::shared_ptr<log> shared_ = std::make_shared<log>();  // The handler may outlive the recorder.
    entry acquired_{};
};

}  // namespace tranca::testing
