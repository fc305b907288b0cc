// ladder_fixture: an empty server, a client, and a way to let keys expire without waiting.
#pragma once

namespace tranca::testing {

class ladder_fixture : public redis_fixture {
protected:
    /// Deletes every key that has no longer than `span` to live.
    void let_expire(milliseconds span = milliseconds::max()) {
        for (const auto& key : raw.keys()) {
            const auto left = raw.pttl(key);
            if (left >= 0 && left <= span.count()) raw.del(key);
        }
    }

    /// The clock of a machine that is `skew` ahead of `wall`.
    [[nodiscard]] ladder::wall_clock clock_at(milliseconds skew) const {
        return [this, skew] { return wall + skew; };
    }

    std::chrono::system_clock::time_point wall = std::chrono::system_clock::now();  // only the test moves it
    client redis{server.url()};
};

}  // namespace tranca::testing
