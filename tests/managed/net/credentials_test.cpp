// Tests credential rotation through client_options::credentials and password_file.

namespace tranca::testing {
namespace {

/// A scripted source for the credentials callback. It is held by shared_ptr because a call may outlive its client.
class token_service {
public:
    enum class mode { answers, hangs, throws };

    void issue(credentials login, std::optional<milliseconds> lifetime = {}) {
        const std::lock_guard lock{mutex_};
        login_ = std::move(login);
        lifetime_ = lifetime;
    }

    credentials fetch() {
        EXPECT_NE(std::this_thread::get_id(), test_thread_);
        ++calls;
        if (behavior == mode::hangs) ++hanging_calls;
        behavior.wait(mode::hangs);
        if (behavior == mode::throws) throw std::runtime_error{"the vault is sealed"};
        const std::lock_guard lock{mutex_};
        auto login = login_;
        if (lifetime_) login.expires_at = std::chrono::system_clock::now() + *lifetime_;
        return login;
    }

    void set(mode next) {
        behavior = next;
        behavior.notify_all();
    }

    std::atomic<mode> behavior = mode::answers;
    std::atomic<int> calls = 0;
    std::atomic<int> hanging_calls = 0;

private:
    const std::thread::id test_thread_ = std::this_thread::get_id();
    std::mutex mutex_;
    credentials login_;
    std::optional<milliseconds> lifetime_;
};

class Credentials : public redis_fixture {
protected:
    using mode = token_service::mode;

    Credentials() { issue(first); }
    ~Credentials() override { service->set(mode::answers); }

    void issue(const acl_user& user, std::optional<milliseconds> lifetime = {}) {
        service->issue({.user = user.name(), .password = user.password()}, lifetime);
    }

    [[nodiscard]] client_options options() const {
        return {.credentials = [source = service] { return source->fetch(); }};
    }

    [[nodiscard]] static std::int64_t connections_of(const std::string& user, redis_server& where) {
        const auto belongs_to_user = [&](const std::string& line) {
            return line.find(" user=" + user + " ") != line.npos;
        };
        return std::ranges::count_if(where.checked_command({"CLIENT", "LIST"}).lines(), belongs_to_user);
    }
    [[nodiscard]] std::int64_t connections_of(const acl_user& user) { return connections_of(user.name(), server); }

    [[nodiscard]] bool is_renewed() {
        const auto before = raw.expires_at("lock:a");
        return before > 0 && eventually(generous_timeout, [&] { return raw.expires_at("lock:a") > before; });
    }

    [[nodiscard]] static std::future<guard> wait_for(const mutex& lock) {
        return std::async(std::launch::async, [&lock] { return lock.try_acquire_for(3 * generous_timeout); });
    }

    const mutex_options often_renewed{.ttl = 20s, .renew_every = 30ms};
    const acl_user first = user_without(server, {});
    const acl_user second = user_without(server, {});
    const std::shared_ptr<token_service> service = std::make_shared<token_service>();
    const client redis{server.url(), options()};
    const mutex lock{redis, "a", often_renewed};
};

TEST_F(Credentials, CallbackRunsOncePerConnection) {
    EXPECT_EQ(service->calls, 0) << "the constructor must not fetch credentials";
    for (int i = 0; i < 3; ++i)
        EXPECT_TRUE(lock.acquire());
    EXPECT_EQ(service->calls, 1);
    EXPECT_EQ(connections_of(first), 1);
    issue(second);
    server.checked_command({"ACL", "DELUSER", first.name()});
    EXPECT_TRUE(lock.acquire());
    EXPECT_EQ(service->calls, 2);
    EXPECT_EQ(connections_of(second), 1);
}

TEST_F(Credentials, UserDefaultsToUserInUrl) {
    service->issue({.password = second.password()});
    client named{"redis://" + second.name() + "@" + server.tcp().text(), options()};
    EXPECT_EQ(named.command("ACL", "WHOAMI").text(), second.name());
}

TEST_F(Credentials, NamedUserNeverFallsBackToTheDefaultUser) {
    service->issue({});
    client named{"redis://worker@" + server.tcp().text(), options()};
    EXPECT_TRUE(fails_with(errc::authentication, "no password", [&] { return named.command("PING"); }));
}

TEST_F(Credentials, IdleConnectionIsReplacedBeforeExpiry) {
    issue(first, 4s);
    EXPECT_TRUE(takes_between(2800ms, 4s, [&] {
        EXPECT_TRUE(lock.acquire());
        issue(second);
        EXPECT_TRUE(eventually(generous_timeout, [&] { return connections_of(first) == 0; }));
    }));
    EXPECT_EQ(connections_of(second), 1);
}

TEST_F(Credentials, RotationDoesNotInterruptHolderOrWaiter) {
    issue(first, 300ms);
    auto held = lock.acquire();
    const client other{server.url(), options()};
    const mutex rival{other, "a"};
    auto waiter = wait_for(rival);
    ASSERT_TRUE(wait_until_subscribed(1));
    for (const auto& [outdated, current] : {std::pair{&first, &second}, {&second, &first}, {&first, &second}}) {
        issue(*current, 300ms);
        bool had_gap = false;
        EXPECT_TRUE(eventually(generous_timeout, [&, user = outdated] {
            had_gap |=
                raw.checked_command({"PUBSUB", "CHANNELS", "tranca:*"}).size() != 1 || subscribed_waiters(raw) != 1;
            return connections_of(*user) == 0;
        }));
        EXPECT_FALSE(had_gap);
        EXPECT_TRUE(is_renewed());
    }
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(waiter.get());
}

TEST_F(Credentials, HungCallbackDoesNotDelayRenewalOrReconnect) {
    issue(first, 300ms);
    auto held = lock.acquire();
    service->set(mode::hangs);
    ASSERT_TRUE(eventually(generous_timeout, [&] { return service->hanging_calls > 0; }));
    EXPECT_TRUE(is_renewed());
    kill_connections(server);
    EXPECT_TRUE(is_renewed());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(service->hanging_calls, 1) << "the callback must not run concurrently";
    issue(second);
    service->set(mode::answers);
    EXPECT_TRUE(
        eventually(generous_timeout, [&] { return connections_of(first) == 0 && connections_of(second) == 1; }));
}

TEST_F(Credentials, HungCallbackDoesNotBlockCallerOrDestructor) {
    service->set(mode::hangs);
    const stopwatch since_start;
    {
        const client impatient{server.url() + "?connect_timeout=100ms&command_timeout=100ms", options()};
        EXPECT_FALSE(error_of([&] { return mutex(impatient, "a").try_acquire_for(50ms); }).in_doubt());
    }
    EXPECT_LT(since_start.elapsed(), 5s);
}

TEST_F(Credentials, CallbackExceptionOnFirstUseFailsImmediately) {
    service->set(mode::throws);
    EXPECT_TRUE(fails_with(errc::authentication, "the vault is sealed", [&] { return lock.acquire(); }));
    service->set(mode::answers);
    EXPECT_TRUE(lock.acquire());
}

TEST_F(Credentials, UsesCachedCredentialsWhileRetryingFailedCallback) {
    issue(first, 300ms);
    auto held = lock.acquire();
    service->set(mode::throws);
    const int calls = service->calls;
    ASSERT_TRUE(eventually(generous_timeout, [&] { return service->calls > calls; }));
    kill_connections(server);
    EXPECT_TRUE(is_renewed());
    issue(second);
    service->set(mode::answers);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return connections_of(first) == 0; }));
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(Credentials, WrongPasswordOnFirstUseFailsImmediately) {
    service->issue({.user = first.name(), .password = "not-the-token"});
    const auto failure = error_of([&] { return lock.acquire(); });
    EXPECT_EQ(failure.reason(), errc::authentication);
    EXPECT_THAT(failure.what(), Not(HasSubstr("not-the-token")));
}

TEST_F(Credentials, HolderAndWaiterSurviveBrieflyInvalidPassword) {
    auto held = lock.acquire();
    const client other{server.url(), options()};
    const mutex rival{other, "a"};
    auto waiter = wait_for(rival);
    ASSERT_TRUE(wait_until_subscribed(1));
    service->issue({.user = first.name(), .password = "not-yet-valid"});
    const int calls = service->calls;
    kill_connections(server);
    ASSERT_TRUE(eventually(generous_timeout, [&] { return service->calls > calls + 6; }));
    server.checked_command({"ACL", "SETUSER", first.name(), ">not-yet-valid"});
    EXPECT_TRUE(is_renewed());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(waiter.get());
}

class PasswordFile : public Credentials {
protected:
    const temporary_directory home;
    const std::filesystem::path file = home / "password";
    const client reading{"redis://" + first.name() + "@" + server.tcp().text() + "?password_file=" + file.native()};
    const mutex reading_lock{reading, "a", often_renewed};
};

TEST_F(PasswordFile, IsReadAgainForEachNewConnection) {
    std::ofstream{file} << first.password();
    auto held = reading_lock.acquire();
    for (const auto& [password, rest] : {std::pair{"two"s, "\n"}, {"with blanks "s, "\r\nanother line\n"}}) {
        std::ofstream{file} << password << rest;
        server.checked_command({"ACL", "SETUSER", first.name(), "resetpass", ">" + password});
        kill_connections(server);
        EXPECT_TRUE(is_renewed()) << password;
    }
    std::filesystem::remove(file);
    kill_connections(server);
    EXPECT_TRUE(is_renewed()) << "the last known password must be reused";
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(PasswordFile, ErrorNamesMissingFile) {
    EXPECT_TRUE(fails_with(errc::authentication, file.native(), [&] { return reading_lock.acquire(); }));
}

}  // namespace
}  // namespace tranca::testing
