// event_log: the failures that a client has reported.
//
//     event_log events;
//     const client redis{url, events.options()};
//     EXPECT_EQ(events.count(event::kind::lease_lost), 0) << events.text();
#pragma once

namespace tranca::testing {

class event_log {
public:
    [[nodiscard]] client_options options() {
        client_options options;
        options.on_event = [all = all_](const event& reported) {
            if (!is_failure(reported.type)) return;
            const std::lock_guard lock{all->mutex};
            all->events.push_back({reported.type, std::string{reported.key}, std::string{reported.detail}});
        };
        return options;
    }

    [[nodiscard]] std::ptrdiff_t count(event::kind kind) const {
        const std::lock_guard lock{all_->mutex};
        return std::ranges::count(all_->events, kind, &seen::what);
    }
    [[nodiscard]] std::size_t size() const {
        const std::lock_guard lock{all_->mutex};
        return all_->events.size();
    }
    /// All of them in their order: "release_expired lock:thing: why; "
    [[nodiscard]] std::string text() const {
        const std::lock_guard lock{all_->mutex};
        std::string all;
        for (const auto& entry : all_->events)
            all += std::string{to_string(entry.what)} + " " + entry.key + ": " + entry.detail + "; ";
        return all;
    }

private:
    struct seen {
        event::kind what;
        std::string key;
        std::string detail;
    };

    struct record {
        std::mutex mutex;
        std::vector<seen> events;
    };

    // Shared, so that the log may be destroyed before the client.
    std::shared_ptr<record> all_{std::make_shared<record>()};
};

}  // namespace tranca::testing
