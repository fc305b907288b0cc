// semaphore_fixture: the base of the tests of tranca::semaphore: an empty server, a client, and the semaphore "thing".
//
//     using Permits = semaphore_fixture;
//     TEST_F(Permits, AreCounted) { auto calls = limited_to(3); ... }
#pragma once

namespace tranca::testing {

class semaphore_fixture : public redis_fixture {
protected:
    /// Not renewed.
    [[nodiscard]] semaphore limited_to(std::int64_t limit, milliseconds ttl = 10s) const {
        return {redis, "thing", limit, {.lease = {.ttl = ttl, .renew_every = 0ms}, .label = "me"}};
    }
    [[nodiscard]] semaphore numbered(std::int64_t limit) const {
        return {redis, "thing", limit, {.lease = {.renew_every = 0ms}, .numbered = true}};
    }

    /// As if every lease had ended.
    void let_lapse() {
        for (const auto& permit : raw.must({"ZRANGE", "semaphore:thing", "0", "-1"}).items)
            raw.must({"ZADD", "semaphore:thing", "XX", "1", permit.text});
    }

    client redis{server.url()};
};

[[nodiscard]] inline std::vector<std::int64_t> permits_of(const guard& held) {
    return {held.permits().begin(), held.permits().end()};
}

}  // namespace tranca::testing
