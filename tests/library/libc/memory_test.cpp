// Requests whose thread runs out of memory after it has sent them.
#include <cstdlib>
#include <new>

#include <tranca/detail/session/batching_pool.hpp>

#include "library/fixtures/library_fixture.hpp"

namespace {

std::atomic<std::thread::id> thread_without_memory;  // Only its next allocation fails.

}  // namespace

// A sanitizer checks that new and delete match, so delete is replaced too.
[[gnu::noinline]] void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
    if (thread_without_memory != std::this_thread::get_id()) return std::malloc(size);
    thread_without_memory = std::thread::id{};
    return nullptr;
}

void* operator new(std::size_t size) {
    if (void* const memory = operator new(size, std::nothrow)) return memory;
    throw std::bad_alloc{};
}

[[gnu::noinline]] void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t) noexcept { operator delete(memory); }
void operator delete(void* memory, const std::nothrow_t&) noexcept { operator delete(memory); }

namespace tranca::testing {
namespace {

class OutOfMemory : public library_fixture {
protected:
    /// Starts a request, and returns when it waits. The request must end with std::bad_alloc.
    [[nodiscard]] joining_thread start_victim(std::function<void()> request) {
        joining_thread thread{[this, request = std::move(request)] {
            victim = std::this_thread::get_id();
            EXPECT_THROW(request(), std::bad_alloc);
        }};
        std::this_thread::sleep_for(200ms);
        return thread;
    }

    /// Lets the victim run out of memory when it reads the reply that the proxy holds back.
    void fail_after_sending() {
        ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
        thread_without_memory = victim.load();
        proxy.forward_held();
    }

    std::atomic<std::thread::id> victim;
};

TEST_F(OutOfMemory, InTheLeaderOfABatchLeavesItsFollowersInDoubt) {
    auto options = options_for(proxy.where());
    options.max_connections = 1;
    batching_pool pool{options};
    const auto claim = [&](const std::string& key) { return pool.command({"SET", key, "owner", "NX"}, {{}, true}); };
    const auto echo = proxy.hold_reply("ECHO");
    const joining_thread occupant{[&] { pool.command({"ECHO", "x"}); }};
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    const auto leader = start_victim([&] { claim("first"); });
    auto follower = in_background([&] { return error_of([&] { return claim("second"); }); });
    std::this_thread::sleep_for(200ms);

    proxy.hold_reply("SET");
    proxy.forward_held(echo);
    fail_after_sending();
    const auto failure = follower.get();
    EXPECT_EQ(failure.reason(), errc::no_resources);
    EXPECT_TRUE(failure.in_doubt());
    EXPECT_EQ(raw.exists("second"), 1);
}

TEST_F(OutOfMemory, DuringACommitEndsTheLease) {
    auto held = px_lock{proxied, "thing", {1h}}.acquire();
    proxy.hold_reply(matching_regex(" INCR "));
    {
        const auto committer = start_victim([&] { held.commit({{"INCR", "done"}}); });
        fail_after_sending();
    }
    EXPECT_FALSE(held);
    EXPECT_EQ(raw.exists("done"), 1);
}

}  // namespace
}  // namespace tranca::testing
