// Records the failure events that a client reports.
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
        return std::ranges::count(all_->events, kind, &logged_event::what);
    }
    [[nodiscard]] std::size_t size() const {
        const std::lock_guard lock{all_->mutex};
        return all_->events.size();
    }
    /// Formats all events in order, each like "release_expired lock:thing: <detail>; ".
    [[nodiscard]] std::string text() const {
        const std::lock_guard lock{all_->mutex};
        std::string all;
        for (const auto& entry : all_->events)
            all += std::string{to_string(entry.what)} + " " + entry.key + ": " + entry.detail + "; ";
        return all;
    }

private:
    struct logged_event {
        event::kind what;
        std::string key;
        std::string detail;
    };

    struct record {
        std::mutex mutex;
        std::vector<logged_event> events;
    };

    // The callback shares ownership, so that the log may be destroyed before the client.
    std::shared_ptr<record> all_{std::make_shared<record>()};
};

}  // namespace tranca::testing
