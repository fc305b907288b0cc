// Tests running out of file descriptors, threads and memory. acquire() must obtain the threads and descriptors for
// renewal before it returns, because they may be unavailable later.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include "managed/features/mutex_fixture.hpp"

namespace {

std::atomic<bool> fail_thread_creation{false};
std::atomic<int> test_thread_failure_rate{0};  // percentage of allocations that fail on the test's thread
std::atomic<int> background_failure_rate{0};
std::atomic<unsigned> allocations{0};
thread_local bool is_test_thread = false;

}  // namespace

extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*start)(void*),
                              void* argument) noexcept {
    static const auto real = reinterpret_cast<decltype(&pthread_create)>(::dlsym(RTLD_NEXT, "pthread_create"));
    return fail_thread_creation ? EAGAIN : real(thread, attributes, start, argument);
}

void* operator new(std::size_t size) {
    const int percent = is_test_thread ? test_thread_failure_rate.load() : background_failure_rate.load();
    const bool should_fail = percent > 0 && static_cast<int>(allocations.fetch_add(1) * 37 % 100) < percent;
    void* const memory = should_fail ? nullptr : std::malloc(std::max<std::size_t>(size, 1));
    if (memory == nullptr) throw std::bad_alloc{};
    return memory;
}

void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
    try {
        return operator new(size);
    } catch (const std::bad_alloc&) {
        return nullptr;
    }
}

void* operator new[](std::size_t size) { return operator new(size); }
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete[](void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }
void operator delete[](void* memory, std::size_t) noexcept { std::free(memory); }

namespace tranca::testing {
namespace {

/// Sets one of the fault switches above until the end of the scope.
template <class Value>
class scoped_shortage {
public:
    scoped_shortage(std::atomic<Value>& what, Value value) : what_(what) {
        is_test_thread = true;
        what_ = value;
    }
    scoped_shortage(const scoped_shortage&) = delete;
    scoped_shortage& operator=(const scoped_shortage&) = delete;
    ~scoped_shortage() {
        what_ = Value{};
        is_test_thread = false;
    }

private:
    std::atomic<Value>& what_;
};

/// Uses up all file descriptors until the end of the scope.
class no_descriptors {
public:
    no_descriptors() {
        ::getrlimit(RLIMIT_NOFILE, &before_);
        const rlimit few{std::min<rlim_t>(before_.rlim_cur, 512), before_.rlim_max};
        ::setrlimit(RLIMIT_NOFILE, &few);
        taken_.reserve(few.rlim_cur);
        for (int descriptor = ::dup(0); descriptor >= 0; descriptor = ::dup(0))
            taken_.push_back(descriptor);
    }
    no_descriptors(const no_descriptors&) = delete;
    no_descriptors& operator=(const no_descriptors&) = delete;
    ~no_descriptors() {
        for (const int descriptor : taken_)
            ::close(descriptor);
        ::setrlimit(RLIMIT_NOFILE, &before_);
    }

private:
    rlimit before_{};
    std::vector<int> taken_;
};

class ResourceLimits : public mutex_fixture {
protected:
    /// Returns whether the guard stays valid for longer than its TTL.
    [[nodiscard]] static bool is_renewed(const guard& held) {
        return throughout(2500ms, [&] { return static_cast<bool>(held); });
    }

    [[nodiscard]] std::vector<guard> acquire_many(int count, const mutex_options& options) const {
        std::vector<guard> all;
        for (int i = 0; i < count; ++i)
            all.push_back(mutex{redis, "thing" + std::to_string(i), options}.acquire());
        return all;
    }
};

TEST_F(ResourceLimits, ALockIsRenewedWithoutANewDescriptorThreadOrConnection) {
    const auto held = lock_with(with_ttl(1s)).acquire();
    {
        const no_descriptors none;
        EXPECT_TRUE(is_renewed(held));
        EXPECT_TRUE(mutex(redis, "other").try_acquire());
    }
    const scoped_shortage no_threads{fail_thread_creation, true};
    const auto full = too_many_clients(server);
    EXPECT_TRUE(is_renewed(held));
    EXPECT_TRUE(mutex(redis, "other").try_acquire());
}

TEST_F(ResourceLimits, AcquireReplacesABrokenConnection) {
    static_cast<void>(lock_with(with_ttl(60s)).acquire());
    kill_connections(server);
    const auto held = lock_with(with_ttl(60s)).acquire();
    EXPECT_EQ(server.foreign_connections(), 1);
}

TEST_F(ResourceLimits, NothingIsAcquiredWithoutAThreadToRenewIt) {
    {
        const scoped_shortage no_threads{fail_thread_creation, true};
        EXPECT_TRUE(fails_with(errc::no_resources, lock_key, [&] { return lock_with().acquire(); }));
        EXPECT_FALSE(exists());
    }
    EXPECT_TRUE(lock_with().acquire());
}

TEST_F(ResourceLimits, NothingIsAcquiredWithoutADescriptorForTheThreadThatRenewsIt) {
    {
        const no_descriptors none;
        EXPECT_TRUE(fails_with(errc::no_resources, [&] { return lock_with().acquire(); }));
    }
    EXPECT_EQ(raw.exists(lock_key), 0);
}

TEST_F(ResourceLimits, AsyncAcquireWithoutADescriptorReportsNoResources) {
    const no_descriptors none;
    EXPECT_TRUE(fails_with(errc::no_resources,
                           [&] { async::acquire(lock_with(), 5s, async::executor{}, async::completion{}); }));
}

TEST_F(ResourceLimits, WithoutMemoryLostWorksAndReleaseCanBeRepeated) {
    auto held = lock_with(with_ttl(60s)).acquire();
    const auto not_renewed = mutex{redis, "other", with_ttl(60s, 0ms)}.acquire();
    auto result = release_result::released;
    {
        const scoped_shortage no_memory{test_thread_failure_rate, 100};
        static_cast<void>(held.lost());
        static_cast<void>(not_renewed.lost());
        result = held.release();
    }
    if (result == release_result::unknown) result = held.release();  // the first call may succeed with cached memory
    EXPECT_EQ(result, release_result::released);
    EXPECT_FALSE(exists());
}

TEST_F(ResourceLimits, GuardDestructorNeedsNoMemory) {
    std::optional<guard> held{lock_with(with_ttl(1s, 0ms)).acquire()};
    std::this_thread::sleep_for(1100ms);  // the key has expired
    const scoped_shortage no_memory{test_thread_failure_rate, 100};
    held.reset();
}

TEST_F(ResourceLimits, AsyncAcquiresCompleteDespiteIntermittentAllocationFailures) {
    constexpr int count = 500;
    std::atomic<int> completions{0};
    const async::executor inline_executor = [](const std::function<void()>& what) { what(); };
    const scoped_shortage little_memory{background_failure_rate, 5};
    for (int i = 0; i < count; ++i)
        async::acquire(mutex{redis, "thing" + std::to_string(i % 50), with_ttl(1s)}, 5s, inline_executor,
                       [&](const std::exception_ptr&, const async::guard&) { ++completions; });
    EXPECT_TRUE(eventually(20s, [&] { return completions == count; })) << completions;
}

TEST_F(ResourceLimits, RenewalResumesAfterOutOfMemory) {
    const auto all = acquire_many(20, with_ttl(8s, 500ms));
    const auto brief = lock_with(with_ttl(1s)).acquire();
    const auto lost = brief.lost();
    auto renewed_until = clock::time_point::max();
    {
        const scoped_shortage no_memory{background_failure_rate, 100};
        // By the time the short lease is lost, renewals of the others have failed too.
        EXPECT_TRUE(eventually(generous_timeout, [&] { return lost.stop_requested(); }));
        renewed_until = clock::now() + 7'200ms;
    }
    const auto is_renewed_since = [&](const guard& held) { return held.safe_until() > renewed_until; };
    EXPECT_TRUE(eventually(generous_timeout, [&] { return std::ranges::all_of(all, is_renewed_since); }));
}

TEST_F(ResourceLimits, BackgroundThreadsSurviveIntermittentAllocationFailures) {
    const auto all = acquire_many(20, with_ttl(300ms));
    for (const auto& each : all)
        static_cast<void>(each.lost());
    {
        const scoped_shortage little_memory{background_failure_rate, 5};
        std::this_thread::sleep_for(2s);  // leases may be lost, but the process must not crash
    }
    EXPECT_TRUE(is_renewed(lock_with(with_ttl(1s)).acquire()));
}

}  // namespace
}  // namespace tranca::testing
