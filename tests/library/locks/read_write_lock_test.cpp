// How readers share a read_write_lock. fifo_lock_test.cpp covers the queue and the write side.
#include "library/fixtures/fifo_fixture.hpp"
#include "support/documented_acl.hpp"

namespace tranca::testing {
namespace {

class ReadWriteLock : public fifo_fixture {
protected:
    [[nodiscard]] read_write_lock elsewhere(milliseconds ttl = 1min) { return {another_process(), "thing", {ttl}}; }

    const read_write_lock lock{redis, "thing", {1min}};
    const std::string readers = helpers + "readers";
};

TEST_F(ReadWriteLock, KeepsEveryOtherLockOutUntilTheLastReaderLeaves) {
    auto first = lock.read().acquire(), second = elsewhere().read().try_acquire();
    for (auto* const reader : {&first, &second}) {
        EXPECT_TRUE(lock.write().try_acquire().empty());
        EXPECT_TRUE(naive_lock(redis, "thing").try_acquire().empty());
        EXPECT_TRUE(timeout_lock(redis, "thing").try_acquire().empty());
        EXPECT_TRUE(px_lock(redis, "thing").try_acquire().empty());
        EXPECT_TRUE(fenced_lock(redis, "thing").try_acquire().empty());
        EXPECT_TRUE(multi_lock(redis, {"other", "thing"}).try_acquire().empty());
        EXPECT_EQ(reader->release(), release_result::released);
    }
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(ReadWriteLock, GivesItsOptionsToBothSides) {
    const read_write_lock own{redis, "thing", {.ttl = 1h, .prefix = "app:"}};
    auto reader = own.read().acquire();
    EXPECT_GT(raw.pttl("app:thing"), 3'500'000);
    reader.release();
    const auto writer = own.write().acquire();
    EXPECT_GT(raw.pttl("app:thing"), 3'500'000);
}

TEST_F(ReadWriteLock, EvictsOneReaderByItsListedToken) {
    auto stuck = elsewhere().read().acquire();
    const auto listed = lock.read().holders();
    auto healthy = elsewhere().read().acquire();
    EXPECT_EQ(lock.read().release(listed.at(0).owner_token), release_result::released);
    EXPECT_FALSE(stuck.extend());
    EXPECT_TRUE(healthy.extend());
    EXPECT_TRUE(lock.write().try_acquire().empty());
}

TEST_F(ReadWriteLock, ListsItsLiveReadersInTheOrderOfTheirExpiry) {
    EXPECT_THAT(lock.read().holders(), IsEmpty());
    const auto last = lock.read().acquire(), first = elsewhere(30s).read().acquire();
    elsewhere(1s).read().acquire().abandon();
    std::this_thread::sleep_for(1'100ms);

    const auto listed = lock.read().holders();
    ASSERT_EQ(listed.size(), 2U);
    EXPECT_EQ(listed[0].owner_token, first.owner_token());
    EXPECT_THAT(listed[0].remaining.value(), AllOf(::testing::Gt(20s), ::testing::Lt(29s)));
    EXPECT_EQ(listed[1].owner_token, last.owner_token());
    EXPECT_EQ(raw.checked_command({"ZCARD", readers}), 3) << "listing writes nothing";
}

TEST_F(ReadWriteLock, ListsNoReaderWhoseLockWasDeleted) {
    const auto stale = lock.read().acquire();
    raw.del("lock:thing");
    EXPECT_THAT(lock.read().holders(), IsEmpty());
    const auto writer = lock.write().acquire();
    EXPECT_THAT(lock.read().holders(), IsEmpty());
}

TEST_F(ReadWriteLock, CannotBeReleasedOrShortenedThroughTheWordReaders) {
    auto reader = lock.read().acquire();
    const auto word = lock.write().holder().value().owner_token;
    EXPECT_EQ(word, "readers");
    const auto expect_no_effect = [&](const acquirable& other) {
        EXPECT_FALSE(other.extend(word));
        EXPECT_EQ(other.release(word), release_result::not_held);
        EXPECT_GT(raw.pttl("lock:thing"), 30'000);
    };
    expect_no_effect(lock.read());
    expect_no_effect(fifo_lock{redis, "thing", {1s}});
    expect_no_effect(naive_lock{redis, "thing"});
    expect_no_effect(timeout_lock{redis, "thing", {1s}});
    expect_no_effect(px_lock{redis, "thing", {1s}});
    expect_no_effect(fenced_lock{redis, "thing", {1s}});
    expect_no_effect(multi_lock{redis, {"thing"}, {1s}});
    expect_no_effect(redlock{quorum{redis}, "thing", {1s}});
    EXPECT_TRUE(reader.extend());
}

TEST_F(ReadWriteLock, NeverAdmitsAWaiterBesideTheOtherSide) {
    auto held = lock.write().acquire();
    ASSERT_TRUE(elsewhere().read().try_acquire_for(1s).empty());
    held.release();
    held = lock.read().acquire();
    EXPECT_TRUE(elsewhere().write().try_acquire_for(1s).empty());
}

TEST_F(ReadWriteLock, ServesBothSidesInOrderAndAdjacentReadersTogether) {
    auto held = lock.read().acquire();
    auto writer = enqueue(elsewhere().write());
    ASSERT_TRUE(lock.read().try_acquire().empty());
    auto first = enqueue(elsewhere().read(), 2), second = enqueue(elsewhere().read(), 3);
    auto late_writer = enqueue(elsewhere().write(), 4), late_reader = enqueue(elsewhere().read(), 5);
    held.release();
    EXPECT_TRUE(is_granted(promptly(writer)));
    held = promptly(first);
    EXPECT_TRUE(is_granted(promptly(second)));
    EXPECT_EQ(late_reader.wait_for(1s), std::future_status::timeout);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(is_granted(promptly(late_writer)));
    EXPECT_TRUE(is_granted(promptly(late_reader)));
    EXPECT_THAT(raw.keys(), ElementsAre(fences));
}

TEST_F(ReadWriteLock, AdmitsAReaderWhenTheWriterAheadGivesUp) {
    const auto held = lock.read().acquire();
    std::stop_source stop;
    auto writer = in_background([&] { return lock.write().try_acquire_for(1h, stop.get_token()); });
    EXPECT_TRUE(comes_to_have_tickets(1));
    std::this_thread::sleep_for(50ms);
    auto reader = enqueue(elsewhere().read(), 2);
    stop.request_stop();
    EXPECT_TRUE(writer.get().empty());
    EXPECT_TRUE(is_granted(promptly(reader)));
}

TEST_F(ReadWriteLock, AdmitsAHundredWaitingThreadsTogether) {
    auto held = elsewhere().write().acquire();
    std::vector<checked_future<guard>> waits(100);
    for (auto& each : waits)
        each = in_background([&] { return lock.read().acquire(); });
    std::this_thread::sleep_for(1s);
    held.release();
    EXPECT_TRUE(eventually(2s, [&] { return raw.checked_command({"ZCARD", readers}) == 100; }));
}

TEST_F(ReadWriteLock, ExpiresACrashedReaderAmongLiveOnes) {
    auto live = lock.read().acquire();
    const auto crashed = elsewhere(1s).read().acquire().detach();
    std::this_thread::sleep_for(1'100ms);
    EXPECT_TRUE(lock.write().try_acquire().empty());
    EXPECT_FALSE(lock.read().extend(crashed));
    EXPECT_EQ(live.release(), release_result::released);
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(ReadWriteLock, LastsOnlyAsLongAsItsRemainingReaders) {
    auto longest = lock.read().acquire();
    elsewhere(1s).read().acquire().abandon();
    longest.release();
    std::this_thread::sleep_for(1'100ms);
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(ReadWriteLock, DoesNotReviveAReaderWhoseLockWasDeleted) {
    auto stale = lock.read().acquire();
    raw.del("lock:thing");
    const auto next = lock.read().acquire();
    EXPECT_FALSE(stale.extend());
    EXPECT_EQ(stale.release(), release_result::expired);
    EXPECT_TRUE(lock.write().try_acquire().empty());
}

TEST_F(ReadWriteLock, ReportsKeysOfTheWrongTypeAndLeavesThemAlone) {
    for (const auto& key : {"lock:thing"s, readers, queue}) {
        make_wrong_type(server, key);
        EXPECT_TRUE(fails_with(errc::wrong_type, "lock:thing", [&] { return lock.read().try_acquire(); })) << key;
        EXPECT_THAT(raw.keys(), ElementsAre(key));
        raw.flush();
    }
}

TEST_F(ReadWriteLock, NamesItsKeyIfItCannotListItsReaders) {
    make_wrong_type(server, "lock:thing");
    EXPECT_TRUE(fails_with(errc::wrong_type, "\"lock:thing\"", [&] { return lock.read().holders(); }));
}

TEST_F(ReadWriteLock, GivesAReaderNeitherAFencingTokenNorACommit) {
    auto held = lock.read().acquire();
    EXPECT_EQ(held.fence(), std::nullopt);
    EXPECT_TRUE(fails_with(errc::invalid_argument, "read lock", [&] { return held.commit({{"INCR", "done"}}); }));
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(ReadWriteLock, WorksWithTheDocumentedPermissions) {
    auto rules = documented_commands("read_write_lock");
    rules.emplace_back("~lock:*");
    const acl_user user{server, "app", rules};
    const read_write_lock limited{connection{user.url()}, "thing"};
    auto held = limited.write().acquire();
    auto wait = enqueue(limited.read());
    held.release();
    held = promptly(wait);
    EXPECT_EQ(limited.read().acquire().release(), release_result::released);
    EXPECT_EQ(limited.read().holders().size(), 1U);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
}

}  // namespace
}  // namespace tranca::testing
