// A holder has what its renewal needs before acquire() returns: descriptors, threads and memory may run out afterwards.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include "features/mutex_fixture.hpp"

namespace {

std::atomic<bool> refuses_threads{false};
std::atomic<int> percent_refused_here{0};  // of the allocations of the thread that is starved
std::atomic<int> percent_refused_elsewhere{0};
std::atomic<unsigned> allocations{0};
thread_local bool is_starved = false;

}  // namespace

extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*start)(void*),
                              void* argument) noexcept {
    static const auto real = reinterpret_cast<decltype(&pthread_create)>(::dlsym(RTLD_NEXT, "pthread_create"));
    return refuses_threads ? EAGAIN : real(thread, attributes, start, argument);
}

void* operator new(std::size_t size) {
    const int percent = is_starved ? percent_refused_here.load() : percent_refused_elsewhere.load();
    const bool is_refused = percent > 0 && static_cast<int>(allocations.fetch_add(1) * 37 % 100) < percent;
    void* const made = is_refused ? nullptr : std::malloc(std::max<std::size_t>(size, 1));
    if (made == nullptr) throw std::bad_alloc{};
    return made;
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

/// Sets one of the numbers above for a scope.
template <class Value>
class scarce {
public:
    scarce(std::atomic<Value>& what, Value value) : what_(what) {
        is_starved = true;
        what_ = value;
    }
    scarce(const scarce&) = delete;
    scarce& operator=(const scarce&) = delete;
    ~scarce() {
        what_ = Value{};
        is_starved = false;
    }

private:
    std::atomic<Value>& what_;
};

/// Takes every descriptor that the process may still open.
class no_descriptors {
public:
    no_descriptors() {
        ::getrlimit(RLIMIT_NOFILE, &before_);
        const rlimit few{std::min<rlim_t>(before_.rlim_cur, 512), before_.rlim_max};
        ::setrlimit(RLIMIT_NOFILE, &few);
        taken_.reserve(few.rlim_cur);
        for (int one = ::dup(0); one >= 0; one = ::dup(0))
            taken_.push_back(one);
    }
    no_descriptors(const no_descriptors&) = delete;
    no_descriptors& operator=(const no_descriptors&) = delete;
    ~no_descriptors() {
        for (const int one : taken_)
            ::close(one);
        ::setrlimit(RLIMIT_NOFILE, &before_);
    }

private:
    rlimit before_{};
    std::vector<int> taken_;
};

class ResourceLimits : public mutex_fixture {
protected:
    /// For longer than its lease would last without a renewal.
    [[nodiscard]] static bool is_renewed(const guard& held) {
        return throughout(2500ms, [&] { return static_cast<bool>(held); });
    }

    [[nodiscard]] std::vector<guard> acquire_many(int count, const mutex_options& options) const {
        std::vector<guard> all;
        for (int i = 0; i < count; ++i)
            all.push_back(mutex{redis, "of many " + std::to_string(i), options}.acquire());
        return all;
    }
};

TEST_F(ResourceLimits, ALockIsRenewedWithoutANewDescriptorThreadOrConnection) {
    const auto held = lock_with(lasting(1s)).acquire();
    {
        const no_descriptors none;
        EXPECT_TRUE(is_renewed(held));
        EXPECT_TRUE(mutex(redis, "other").try_acquire());
    }
    const scarce no_threads{refuses_threads, true};
    const auto full = too_many_clients(server);
    EXPECT_TRUE(is_renewed(held));
    EXPECT_TRUE(mutex(redis, "other").try_acquire());
}

TEST_F(ResourceLimits, AcquireReplacesABrokenConnection) {
    static_cast<void>(lock_with(lasting(60s)).acquire());
    kill_connections(server);
    const auto held = lock_with(lasting(60s)).acquire();
    EXPECT_EQ(server.foreign_connections(), 1);
}

TEST_F(ResourceLimits, NothingIsAcquiredWithoutAThreadToRenewIt) {
    {
        const scarce no_threads{refuses_threads, true};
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

TEST_F(ResourceLimits, AnAsynchronousAcquireWithoutADescriptorFailsWithAReason) {
    const no_descriptors none;
    EXPECT_TRUE(fails_with(errc::no_resources,
                           [&] { async::acquire(lock_with(), 5s, async::executor{}, async::completion{}); }));
}

TEST_F(ResourceLimits, WithoutMemoryLostWorksAndReleaseCanBeRepeated) {
    auto held = lock_with(lasting(60s)).acquire();
    const auto not_renewed = mutex{redis, "other", lasting(60s, 0ms)}.acquire();
    auto result = release_result::released;
    {
        const scarce no_memory{percent_refused_here, 100};
        static_cast<void>(held.lost());
        static_cast<void>(not_renewed.lost());
        result = held.release();
    }
    if (result == release_result::unknown) result = held.release();  // the memory that a thread keeps may be enough
    EXPECT_EQ(result, release_result::released);
    EXPECT_FALSE(exists());
}

TEST_F(ResourceLimits, GuardDestructorNeedsNoMemory) {
    std::optional<guard> held{lock_with(lasting(1s, 0ms)).acquire()};
    std::this_thread::sleep_for(1100ms);  // the key has expired
    const scarce no_memory{percent_refused_here, 100};
    held.reset();
}

TEST_F(ResourceLimits, AsynchronousAcquisitionsCompleteWhenAllocationsFailNowAndThen) {
    constexpr int count = 500;
    std::atomic<int> completions{0};
    const async::executor at_once = [](const std::function<void()>& what) { what(); };
    const scarce little_memory{percent_refused_elsewhere, 5};
    for (int i = 0; i < count; ++i)
        async::acquire(mutex{redis, "of many " + std::to_string(i % 50), lasting(1s)}, 5s, at_once,
                       [&](const std::exception_ptr&, const async::guard&) { ++completions; });
    EXPECT_TRUE(eventually(20s, [&] { return completions == count; })) << completions;
}

TEST_F(ResourceLimits, RenewalGoesOnAfterTheMemoryHadRunOut) {
    const auto all = acquire_many(20, lasting(8s, 500ms));
    const auto brief = lock_with(lasting(1s)).acquire();
    const auto lost = brief.lost();
    auto renewed_until = clock::time_point::max();
    {
        const scarce no_memory{percent_refused_elsewhere, 100};
        EXPECT_TRUE(
            eventually(generous_timeout, [&] { return lost.stop_requested(); }));  // the others' renewals have failed
        renewed_until = clock::now() + 7'200ms;
    }
    const auto is_renewed_since = [&](const guard& held) { return held.safe_until() > renewed_until; };
    EXPECT_TRUE(eventually(generous_timeout, [&] { return std::ranges::all_of(all, is_renewed_since); }));
}

TEST_F(ResourceLimits, BackgroundThreadsSurviveAllocationsThatFailNowAndThen) {
    const auto all = acquire_many(20, lasting(300ms));
    for (const auto& each : all)
        static_cast<void>(each.lost());
    {
        const scarce little_memory{percent_refused_elsewhere, 5};
        std::this_thread::sleep_for(2s);  // some leases may be lost; the process lives
    }
    EXPECT_TRUE(is_renewed(lock_with(lasting(1s)).acquire()));
}

TEST_F(ResourceLimits, ManyLossesAtOnceStartFewThreads) {
    constexpr int count = 500;
    std::atomic<int> reported{0};
    const client own{server.url(), {.on_event = [&](const event& happening) {
                         if (!is_failure(happening.type)) return;
                         std::this_thread::sleep_for(1ms);  // a slow listener
                         ++reported;
                     }}};
    std::vector<guard> all;
    for (int i = 0; i < count; ++i)
        all.push_back(mutex{own, "of many " + std::to_string(i), lasting(2s)}.acquire());
    const auto before = thread_count();
    std::size_t most = before;
    raw.flush();
    EXPECT_TRUE(eventually(20s, [&] {
        most = std::max(most, thread_count());
        return reported == count;
    }));
    EXPECT_LE(most, before + 3);
    for (auto& each : all)
        each.abandon();
}

}  // namespace
}  // namespace tranca::testing
