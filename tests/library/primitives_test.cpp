// The behavior that all primitives share.
#include "library/fixtures/event_recorder.hpp"
#include "library/fixtures/primitive_fixture.hpp"
#include "support/documented_acl.hpp"

namespace tranca::testing {
namespace {

using all_primitives =
    ::testing::Types<naive_lock, timeout_lock, px_lock, fenced_lock, multi_lock, fifo_lock, read_lock, clock_semaphore,
                     fair_semaphore, guarded_semaphore, atomic_semaphore, redlock>;
TYPED_TEST_SUITE(Primitive, all_primitives);

// A redlock accepts fewer adapters, reports its events to the quorum, and does not repeat a claim that took too long.
template <class Lock>
class ServerPrimitive : public Primitive<Lock> {};
using on_one_server = ::testing::Types<naive_lock, timeout_lock, px_lock, fenced_lock, multi_lock, fifo_lock, read_lock,
                                       clock_semaphore, fair_semaphore, guarded_semaphore, atomic_semaphore>;
TYPED_TEST_SUITE(ServerPrimitive, on_one_server);

TYPED_TEST(ServerPrimitive, ExcludesOthersUntilItsGuardIsDestroyed) {
    const auto context = plain_context(this->server.tcp());
    connection borrowed{context_adapter{*context}};
    context_pool pool{this->server.tcp(), 2};
    connection pooled{pool.adapter()};
    for (auto* const through : {&this->proxied, &borrowed, &pooled}) {
        {
            auto held = this->make_on(*through).try_acquire();
            EXPECT_TRUE(held.extend());
            EXPECT_TRUE(this->rival.try_acquire().empty());
        }
        EXPECT_TRUE(this->is_free());
    }
}

TYPED_TEST(Primitive, IsSharedByMoreThreadsThanThereAreContexts) {
    context_pool pool{this->server.tcp(), 2};
    connection pooled{pool.adapter()};
    for (auto* const through : {&this->redis, &pooled}) {
        const auto shared = this->make_on(*through);
        through->command({"SET", "count", "0"});
        run_on_threads(6, [&] {
            for (int round = 0; round < 5; ++round) {
                const auto held = shared.acquire();
                const int count = std::stoi(through->command({"GET", "count"}).text());
                through->command({"SET", "count", std::to_string(count + 1)});
            }
        });
        EXPECT_TRUE(this->is_free());
        const bool has_known_race =
            std::is_same_v<TypeParam, clock_semaphore> || std::is_same_v<TypeParam, fair_semaphore>;
        if (has_known_race || this->is_reader) continue;
        EXPECT_EQ(this->raw.get("count"), "30");
    }
}

TYPED_TEST(ServerPrimitive, WorksThroughAClientThatResendsEveryCommand) {
    connection resending{function_adapter([&](const auto& command, auto) {
        return this->redis.pipeline({command, command}).back();
    })};
    auto held = this->make_on(resending).try_acquire();
    EXPECT_TRUE(held.extend());
    EXPECT_TRUE(this->make_rival_on(resending).try_acquire().empty());
    EXPECT_EQ(held.release(), release_result::unknown);
    EXPECT_TRUE(this->is_free());
}

TYPED_TEST(Primitive, IsExtendedAndReleasedByItsTokenInAnotherProcess) {
    const auto detached = this->lock.acquire().detach();
    EXPECT_EQ(this->rival.try_acquire().detach(), "");
    child_process child{[&] {
        EXPECT_TRUE(this->direct.extend(detached));
        EXPECT_EQ(this->direct.release(detached), release_result::released);
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
    EXPECT_FALSE(this->lock.extend(detached));
    EXPECT_TRUE(this->is_free());
}

TYPED_TEST(Primitive, IgnoresAStaleEmptyOrForeignToken) {
    const auto stale = this->lock.acquire().detach();
    this->lock.release(stale);
    auto held = this->lock.acquire();
    auto other = this->make_on(this->redis, {}, "other").acquire();
    for (const auto& wrong : {stale, ""s, other.owner_token()}) {
        EXPECT_FALSE(this->direct.extend(wrong));
        EXPECT_NE(this->direct.release(wrong), release_result::released);
    }
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(other.release(), release_result::released);
}

TYPED_TEST(Primitive, WaitsUntilItsDeadlineOrARelease) {
    auto held = this->rival.acquire();
    const auto rarely_polling = this->make_on(this->proxied, {.poll = 1h});
    EXPECT_TRUE(rarely_polling.try_acquire_for(std::chrono::hours::min()).empty());
    EXPECT_TRUE(takes_between(200ms, 1s, [&] { EXPECT_TRUE(rarely_polling.try_acquire_for(200ms).empty()); }));
    const auto releaser = call_after(10ms, [&] { held.release(); });
    EXPECT_TRUE(takes_between(0ms, 2s,
                              [&] { EXPECT_TRUE(is_granted(this->lock.try_acquire_for(std::chrono::hours::max()))); }));
}

TYPED_TEST(Primitive, ServesTheThreadsOfAConnectionInOrder) {
    auto held = this->rival.acquire();
    {
        std::vector<joining_thread> waiters;
        for (int i = 0; i < 5; ++i) {
            waiters.emplace_back([this, i] {
                const auto turn = this->lock.acquire();
                this->redis.command("APPEND", "order", i);
            });
            std::this_thread::sleep_for(100ms);
        }
        held.release();
    }
    if (this->is_reader) EXPECT_EQ(this->raw.get("order").value().size(), 5U) << "readers enter together";
    else EXPECT_EQ(this->raw.get("order"), "01234");
}

TYPED_TEST(Primitive, StopsWaitingOnRequest) {
    const auto held = this->rival.acquire();
    const auto rarely_polling = this->make_on(this->proxied, {.poll = 1h});
    const std::stop_source stop;
    const auto stopper = call_after(500ms, [source = stop]() mutable { source.request_stop(); });
    EXPECT_TRUE(takes_between(400ms, this->has_queue ? 800ms : 700ms,
                              [&] { EXPECT_TRUE(rarely_polling.try_acquire_for(2h, stop.get_token()).empty()); }));

    this->proxy.forget_commands();
    EXPECT_TRUE(fails_with(errc::stopped, this->quoted_key, [&] { return this->lock.acquire(stop); }));
    EXPECT_FALSE(error_of([&] { return this->lock.acquire(stop); }).in_doubt());
    EXPECT_THAT(this->proxy.commands(), IsEmpty());
}

TYPED_TEST(ServerPrimitive, ReportsEachOutcomeOfAnAcquire) {
    const connection impatient{options_for(this->proxy.where(), 500ms)};
    event_recorder events{impatient};
    const auto observed = this->make_on(impatient);
    auto held = this->rival.acquire();
    EXPECT_TRUE(observed.try_acquire().empty());
    EXPECT_TRUE(observed.try_acquire_for(200ms).empty());
    EXPECT_GE(events.entries().back().elapsed, 100ms);
    std::stop_source canceled;
    canceled.request_stop();
    EXPECT_THROW(static_cast<void>(observed.acquire(canceled.get_token())), error);
    EXPECT_EQ(events.take(), "asked busy asked busy asked busy");

    held.release();
    held = observed.acquire();
    EXPECT_EQ(events.entries().back().key, observed.main_key());
    EXPECT_EQ(events.take(), "asked acquired");
    held.release();
    EXPECT_EQ(events.take(), "released");

    this->proxy.hold_reply(this->grant());
    this->proxy.refuse_connections();
    EXPECT_TRUE(error_of([&] { return observed.acquire(); }).in_doubt());
    const auto failure = error_of([&] { return observed.try_acquire(); });
    EXPECT_EQ(events.entries().back().detail, failure.what());
    EXPECT_EQ(events.take(), "asked in_doubt asked failed");
}

TYPED_TEST(ServerPrimitive, ReportsEachEndOfAHoldOnce) {
    event_recorder events{this->proxied};
    const auto events_of = [&](const std::function<void(guard&)>& end) {
        {
            auto held = this->lock.acquire();
            EXPECT_EQ(events.take(), "asked acquired");
            end(held);
        }
        this->raw.flush();
        return events.take();
    };
    const auto lose = [&](guard& held) {
        this->raw.flush();
        EXPECT_FALSE(held.extend() || held.extend());
    };
    EXPECT_EQ(events_of([](guard& held) { EXPECT_TRUE(held.extend()); }), "released");
    EXPECT_EQ(events_of([](guard& held) { held.release(); }), "released");
    EXPECT_EQ(events_of([](guard& held) { held.abandon(); }), "released");
    EXPECT_EQ(events_of([&](guard& held) { this->lock.release(held.detach()); }), "released");
    EXPECT_EQ(events_of([](guard& held) { const renewing_guard renewed{std::move(held)}; }), "released");
    EXPECT_EQ(events_of([&](guard&) { this->raw.flush(); }), "release_expired");
    EXPECT_EQ(events_of(lose), "lease_lost release_expired");
    EXPECT_EQ(events_of([&](guard& held) { lose(held), held.abandon(); }), "lease_lost release_expired");
    if (this->is_lock && !this->is_reader) {
        const auto commit = [](guard& held) { return held.commit({{"INCR", "done"}}); };
        const auto steal = [&](guard&) { this->raw.checked_command({"SET", this->lock.main_key(), "another"}); };
        const auto commit_too_late = [&](guard& held) {
            steal(held);
            EXPECT_THROW(commit(held), lease_lost);
        };
        EXPECT_EQ(events_of(commit), "released");
        EXPECT_EQ(events_of(steal), "release_taken");
        EXPECT_EQ(events_of(commit_too_late), "lease_lost release_taken");
    }
    const auto fail_before_the_destructor_succeeds = [&](guard& held) {
        this->proxy.refuse_connections();
        this->proxy.reset_connections();
        EXPECT_EQ(held.release(), release_result::unknown);
        this->proxy.accept_connections();
    };
    EXPECT_EQ(events_of(fail_before_the_destructor_succeeds), "release_unknown");
}

TYPED_TEST(Primitive, NeverReleasesOrExtendsTheLockOfItsSuccessor) {
    auto stale = this->lock.acquire();
    this->raw.checked_command({"DEL", this->lock.main_key(), "lock:thing too"});
    auto next = this->rival.acquire();
    EXPECT_FALSE(stale.extend());
    EXPECT_FALSE(stale);
    EXPECT_EQ(stale.release(), this->is_lock ? release_result::taken : release_result::expired);
    EXPECT_EQ(next.release(), release_result::released);
    EXPECT_EQ(next.release(), release_result::not_held);
}

TYPED_TEST(Primitive, LeavesAKeyOfAnotherTypeAlone) {
    auto held = this->lock.acquire();
    make_wrong_type(this->server, this->lock.main_key());
    EXPECT_EQ(held.release(), release_result::taken);
    EXPECT_EQ(this->raw.checked_command({"LLEN", this->lock.main_key()}), 1);
}

TYPED_TEST(ServerPrimitive, TellsWhoHoldsItIfItIsALockWithOneKey) {
    constexpr bool has_holder = requires(TypeParam primitive) { primitive.holder(); };
    static_assert(has_holder == (TestFixture::is_lock && !TestFixture::is_multi_lock && !TestFixture::is_reader));
    if constexpr (has_holder) {
        EXPECT_FALSE(this->lock.holder());
        const auto held = this->rival.acquire();
        this->proxy.forget_commands();
        const auto holder = this->lock.holder().value();
        EXPECT_EQ(this->proxy.commands().size(), 1U);
        EXPECT_EQ(holder.owner_token, held.owner_token());
        if (std::is_same_v<TypeParam, naive_lock>) EXPECT_FALSE(holder.remaining);
        else EXPECT_THAT(holder.remaining.value(), AllOf(::testing::Gt(5s), ::testing::Le(10s)));
        EXPECT_EQ(this->lock.release(holder.owner_token), release_result::released);
        this->raw.checked_command({"LPUSH", this->lock.main_key(), "x"});
        EXPECT_TRUE(fails_with(errc::wrong_type, this->quoted_key, [&] { return this->lock.holder(); }));
    }
}

TYPED_TEST(Primitive, AcceptsBinaryNames) {
    const auto name = "a b\r\n\0%s{"s;
    const auto held = this->make_on(this->redis, {}, name).acquire();
    const auto* const semaphore_prefix = this->is_atomic_semaphore ? "atomic-semaphore:" : "";
    EXPECT_EQ(this->raw.exists((this->is_lock ? "lock:" : semaphore_prefix) + name), 1);
}

TYPED_TEST(Primitive, RejectsBadInputBeforeConnecting) {
    for (const auto& name : {""s, std::string(1024 * 1024 + 1, 'x')})
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return this->make_on(this->proxied, {}, name); }));
    EXPECT_TRUE(
        fails_with(errc::invalid_argument, "poll", [&] { return this->make_on(this->proxied, {.poll = 0ms}); }));
    EXPECT_EQ(this->proxy.connections_seen(), 0U);
}

TYPED_TEST(Primitive, NamesTheKeyIfTheServerIsDead) {
    auto held = this->direct.acquire();
    this->server.sigkill();
    EXPECT_TRUE(fails_with(errc::connect_failed, this->quoted_key, [&] { return held.extend(); }));
    EXPECT_TRUE(held);
    EXPECT_EQ(held.release(), release_result::unknown);
    const auto failure = error_of([&] { return this->direct.acquire(); });
    EXPECT_THAT(failure.what(), HasSubstr(this->quoted_key));
    EXPECT_FALSE(failure.in_doubt());
}

TYPED_TEST(Primitive, IsInDoubtIfTheServerIsFrozen) {
    connection impatient{options_for(this->server.tcp(), 500ms)};
    const auto hurried = this->make_on(impatient);
    hurried.acquire().release();
    const auto silence = frozen(this->server);
    const auto failure = error_of([&] { return hurried.acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_THAT(failure.what(), HasSubstr(this->quoted_key));
    const bool starts_with_a_read = std::is_same_v<TypeParam, guarded_semaphore>;
    EXPECT_EQ(failure.in_doubt(), !starts_with_a_read);
}

// The server rejects the retry but accepts the cleanup, which the first claim has not preceded yet.
TYPED_TEST(Primitive, StaysInDoubtIfAClaimTimesOutAndItsRetryIsRejected) {
    const auto hurried = this->make_on(connection{options_for(this->proxy.where(), 500ms)});
    hurried.acquire().release();
    const bool has_helper_lock = std::is_same_v<TypeParam, guarded_semaphore>;
    this->proxy.hold(has_helper_lock ? named("SET") : this->grant());
    auto failure = in_background([&] { return error_of([&] { return hurried.try_acquire(); }); });
    ASSERT_TRUE(this->proxy.wait_until_held(generous_timeout));
    const fault claims_rejected{[&] { this->server.checked_command({"ACL", "SETUSER", "default", "+@all"}); }};
    this->server.checked_command({"ACL", "SETUSER", "default", "-set", "-setnx", "-zadd"});
    EXPECT_TRUE(failure.get().in_doubt());
}

TYPED_TEST(Primitive, IsLostIfTheServerRestarts) {
    auto held = this->direct.acquire();
    this->server.restart();
    EXPECT_FALSE(held.extend());
    EXPECT_EQ(held.release(), release_result::expired);
}

TYPED_TEST(Primitive, ReconnectsIfAnIdleConnectionWasClosed) {
    this->lock.acquire().release();
    this->proxy.reset_connections();
    auto held = this->lock.try_acquire();
    this->proxy.reset_connections();
    EXPECT_TRUE(held.extend());
    this->proxy.reset_connections();
    EXPECT_EQ(held.release(), release_result::released);
}

TYPED_TEST(Primitive, ReconnectsIfItsConnectionWasDroppedSilently) {
    connection own{options_for(this->proxy.where(), 500ms)};
    const auto drop_silently = [&] { this->proxy.black_hole(direction::to_server, this->proxy.connections_seen()); };
    this->make_on(own).acquire().release();
    drop_silently();
    if (std::is_same_v<TypeParam, naive_lock>) {  // Its SETNX could still arrive, and would never expire.
        EXPECT_TRUE(error_of([&] { return this->make_on(own).try_acquire(); }).in_doubt());
    }
    auto held = this->make_on(own).try_acquire();
    drop_silently();
    EXPECT_TRUE(held.extend());
    drop_silently();
    EXPECT_EQ(held.release(), release_result::released);
}

TYPED_TEST(Primitive, BacksOffDuringALongWait) {
    const auto held = this->make_rival_on(this->redis, {1h}).acquire();
    const auto waiter = this->make_on(this->proxied, {1h});
    EXPECT_TRUE(waiter.try_acquire().empty());
    this->proxy.forget_commands();
    EXPECT_TRUE(waiter.try_acquire().empty());
    const auto commands_per_attempt = this->proxy.commands().size();
    EXPECT_TRUE(waiter.try_acquire_for(10s).empty());
    const auto attempts = this->proxy.commands().size() / commands_per_attempt;
    EXPECT_GE(attempts, this->has_queue ? 20U : 500U) << "one every 10 to 20 ms";
    EXPECT_LE(attempts, this->has_queue ? 80U : 750U);
}

TYPED_TEST(Primitive, ReleasesAGrantWhoseReplyWasLost) {
    this->proxy.swallow_reply(this->grant());
    EXPECT_TRUE(is_granted(this->lock.try_acquire()));
    EXPECT_EQ(this->proxy.connections_seen(), 2U);
    EXPECT_TRUE(this->is_free());
}

TYPED_TEST(Primitive, DoesNotReportALossIfTheReplyToItsReleaseWasLost) {
    auto held = this->lock.acquire();
    this->proxy.swallow_reply("EVAL");
    EXPECT_EQ(held.release(), release_result::unknown);
    EXPECT_TRUE(this->is_free());
}

TYPED_TEST(Primitive, IsNotBusyBecauseOfItsOwnUnconfirmedRelease) {
    auto held = this->lock.acquire();
    auto rejecting_writes = disk_error(this->server);
    held = {};
    rejecting_writes.end();
    EXPECT_FALSE(this->lock.try_acquire().empty());
}

TYPED_TEST(ServerPrimitive, IsInDoubtIfABorrowedContextLosesTheReply) {
    const auto context = plain_context(this->proxy.where());
    connection borrowed{context_adapter{*context}};
    this->proxy.swallow_reply(this->grant());
    EXPECT_TRUE(error_of([&] { return this->make_on(borrowed).try_acquire(); }).in_doubt());
    EXPECT_FALSE(this->is_free());
    EXPECT_EQ(this->proxy.connections_seen(), 1U);
}

// The denied command is one that the claim does not need, except for a reader, whose check reaches no such command.
TYPED_TEST(Primitive, IsNotAcquiredWithoutPermissionToRelease) {
    const auto* const denied = this->is_reader ? "-zscore" : this->is_lock ? "-del" : "-zrem";
    const acl_user user{this->server, "app", {"~*", "+@all", denied}};
    const connection limited{{.port = this->proxy.where().port, .user = "app", .password = user.password()}};
    EXPECT_TRUE(fails_with(errc::no_permission, this->quoted_key, [&] { return this->make_on(limited).acquire(); }));
    EXPECT_EQ(this->proxy.commands(this->grant()), 0U);
    EXPECT_THAT(this->raw.keys(), IsEmpty());
}

TYPED_TEST(Primitive, IsExtendedAndReleasedWhileTheServerIsOutOfMemory) {
    auto held = this->lock.acquire();
    const auto full = out_of_memory(this->server);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(fails_with(errc::out_of_memory, this->quoted_key, [&] { return this->lock.acquire(); }));
}

TYPED_TEST(Primitive, NeverTakesAnUnexpectedReplyForAGrant) {
    for (const std::string bytes :
         {"$2\r\nOK\r\n", "+QUEUED\r\n", ":-7\r\n", "*0\r\n", "*3\r\n$-1\r\n$-1\r\n$-1\r\n", "?"}) {
        const auto is_release = [](const seen_command& seen) {
            return seen.arguments[0] == "EVAL" && !matching_regex("ZCOUNT|'NX'|first_ticket|join_queue")(seen);
        };
        const fake_server fake{
            [&](const seen_command& seen) { return fake_reply{is_release(seen) ? ":0\r\n" : bytes}; }};
        connection confused{options_for(fake.where())};
        EXPECT_TRUE(fails_with(errc::protocol, [&] { return this->make_on(confused).try_acquire(); })) << bytes;
    }
}

template <class Lock>
class Lease : public Primitive<Lock> {};
using with_ttl = ::testing::Types<timeout_lock, px_lock, fenced_lock, multi_lock, fifo_lock, read_lock, clock_semaphore,
                                  fair_semaphore, guarded_semaphore, atomic_semaphore, redlock>;
TYPED_TEST_SUITE(Lease, with_ttl);

template <class Lock>
class ServerLease : public Primitive<Lock> {};
using with_ttl_on_one_server = ::testing::Types<timeout_lock, px_lock, fenced_lock, multi_lock, fifo_lock, read_lock,
                                                clock_semaphore, fair_semaphore, guarded_semaphore, atomic_semaphore>;
TYPED_TEST_SUITE(ServerLease, with_ttl_on_one_server);

TYPED_TEST(Lease, EndsBeforeAnotherClientCanAcquire) {
    const auto brief = this->make_on(this->redis, {.ttl = 1s, .margin = 500ms});
    auto held = brief.acquire();
    std::this_thread::sleep_for(500ms);
    EXPECT_FALSE(held);
    EXPECT_FALSE(held.extend());
    const auto other = this->make_rival_on(this->redis, {.ttl = 1s, .poll = 100ms});
    EXPECT_TRUE(other.try_acquire().empty());
    EXPECT_TRUE(is_granted(other.try_acquire_for(1s)));
}

TYPED_TEST(ServerLease, IsReportedByTheDestructorIfTheWorkHasOutlastedIt) {
    event_recorder events{this->proxied};
    {
        const auto held = this->make_on(this->proxied, {1s}).acquire();
        std::this_thread::sleep_for(1'500ms);
    }
    EXPECT_GE(events.entries().back().elapsed, 1'500ms);
    EXPECT_EQ(events.take(), "asked acquired release_expired");

    auto held = this->make_on(this->proxied, {1s}).acquire();
    std::this_thread::sleep_for(1'500ms);
    this->server.sigkill();
    held = {};
    EXPECT_EQ(events.take(), "asked acquired lease_lost release_unknown");
}

// The lease is counted from before the request, which takes far less than the allowance of 3.6 s.
TYPED_TEST(Lease, LeavesAMarginAndAnAllowanceForDrift) {
    const auto expect_lease_of = [&](milliseconds expected, const lock_options& options) {
        const auto before = clock::now();
        const auto held = this->make_on(this->redis, options).acquire();
        EXPECT_GT(held.safe_until(), before + expected - 1s);
        EXPECT_LT(held.safe_until(), clock::now() + expected);
    };
    expect_lease_of(1h - 3'600ms, {.ttl = 1h, .margin = 0ms});
    expect_lease_of(54min - 3'600ms, {.ttl = 1h});
}

TYPED_TEST(Lease, IsNotRevivedByAnExpiredToken) {
    const auto brief = this->make_on(this->redis, {1s});
    for (const bool extends : {true, false}) {
        const auto detached = brief.acquire().detach();
        if (this->is_atomic_semaphore) this->redis.command({"PERSIST", brief.main_key()});  // As with a later permit.
        std::this_thread::sleep_for(1'100ms);
        EXPECT_FALSE(extends && brief.extend(detached));
        EXPECT_EQ(brief.release(detached), release_result::expired);
    }
}

TYPED_TEST(Lease, OutlastsItsTtlIfItIsExtended) {
    const auto brief = this->make_on(this->redis, {1s});
    auto held = brief.acquire();
    for (int step = 0; step < 3; ++step) {
        std::this_thread::sleep_for(500ms);
        EXPECT_TRUE(held.extend());
    }
    EXPECT_TRUE(this->make_rival_on(this->redis, {1s}).try_acquire().empty());
}

TYPED_TEST(Lease, IsReleasedIfItsGrantArrivesTooLate) {
    this->proxy.delay_replies(600ms);
    const auto brief = this->make_on(this->proxied, {.ttl = 10s, .margin = 9'500ms});
    const auto failure = error_of([&] { return brief.try_acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_THAT(failure.what(), HasSubstr("lease had expired"));
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_TRUE(this->is_free());
}

TYPED_TEST(ServerLease, IsRequestedAgainIfConnectingHasUsedItUp) {
    connection slow{[&] {
        std::this_thread::sleep_for(600ms);
        return plain_context(this->proxy.where()).release();
    }};
    const auto brief = this->make_on(slow, {.ttl = 10s, .margin = 9'500ms});
    brief.acquire().release();
    this->proxy.reset_connections();
    EXPECT_TRUE(is_granted(brief.try_acquire()));
}

TYPED_TEST(ServerLease, IsExtendedAndReleasedOnTheNewMasterAfterReadOnly) {
    auto held = this->lock.acquire();
    const fake_server old_master{[](const seen_command& seen) {
        return fake_reply{seen.text() == "PING" ? "+PONG\r\n" : "-READONLY You can't write against a replica.\r\n"};
    }};
    const auto fail_over = [&] {
        this->proxy.redirect(old_master.where());
        this->proxy.reset_connections();
        this->proxied.connect();
        this->proxy.redirect(this->server.tcp());
    };
    fail_over();
    EXPECT_TRUE(held.extend());
    fail_over();
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(old_master.commands("EVAL"), 2U);
}

TYPED_TEST(Lease, RejectsBadDurations) {
    const std::vector<lock_options> bad{
        {0ms}, {1ms}, {milliseconds::max()}, {.margin = -1ms}, {.margin = 9'999ms}, {.margin = milliseconds::max()}};
    for (const auto& options : bad)
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return this->make_on(this->redis, options); }));
}

TYPED_TEST(Lease, DoesNotDependOnTheScriptCache) {
    for (int round = 0; round < 2; ++round) {
        auto held = this->lock.acquire();
        EXPECT_TRUE(held.extend());
        EXPECT_EQ(held.release(), release_result::released);
        this->raw.checked_command({"SCRIPT", "FLUSH"});
    }
}

using Permissions = library_fixture;

TEST_F(Permissions, InTheGuideSufficeForEachLock) {
    const auto check = [&]<class Lock>(std::in_place_type_t<Lock>, const std::string& row, const auto& names) {
        SCOPED_TRACE(row);
        auto rules = documented_commands(row);
        rules.emplace_back("~lock:*");
        const acl_user user{server, "app", rules};
        connection limited{{.port = server.port(), .user = "app", .password = user.password()}};
        auto held = Lock{limited, names}.acquire();
        EXPECT_TRUE(Lock(limited, names).try_acquire().empty());
        EXPECT_TRUE(held.extend());
        EXPECT_EQ(held.release(), release_result::released);
    };
    check(std::in_place_type<naive_lock>, "naive_lock", "thing");
    check(std::in_place_type<timeout_lock>, "naive_lock", "thing");  // They share a row.
    check(std::in_place_type<px_lock>, "px_lock", "thing");
    check(std::in_place_type<fenced_lock>, "fenced_lock", "thing");
    check(std::in_place_type<multi_lock>, "multi_lock", std::vector<std::string>{"a", "b"});
}

// The release of a multi_lock gets by without GET, so it says nothing about that of a px_lock.
TEST_F(Permissions, AreCheckedForAPxLockAfterAMultiLock) {
    const acl_user user{server, "app", {"~*", "+@all", "-get"}};
    connection limited{{.port = server.port(), .user = "app", .password = user.password()}};
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return multi_lock{limited, {"a", "b"}}.acquire(); }));
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return px_lock{limited, "a"}.acquire(); }));
    EXPECT_THAT(raw.keys(), IsEmpty());
}

}  // namespace
}  // namespace tranca::testing
