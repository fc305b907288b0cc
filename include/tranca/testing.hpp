#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <filesystem>
#include <memory>
#include <string>

#include <tranca/acquirable.hpp>

/// For the unit tests of programs that use tranca: a lock without a server, and a server for one test.
namespace tranca::testing::inline v2 {

/// A lock in memory, for functions that take a `const tranca::acquirable&`. Simulates rare failures on demand.
///
///     tranca::testing::fake_lock invoices;
///     invoices.set(tranca::testing::fake_lock::state::silent);
///     EXPECT_FALSE(write_invoices(invoices));                        // it must survive that Redis does not reply
///
/// One holder at a time, with a fence. Never expires by itself. Unlike a real lock, it is free at once after
/// release_after() and abandon(): call set(state::taken) to keep it taken. Thread-safe.
class TRANCA_API fake_lock : public acquirable {
public:
    /// What a test wants it to be.
    enum class state {
        working,  ///< As a lock that nobody else wants.
        taken,    ///< By another process: try_acquire() returns an empty guard, a wait goes on.
        silent,   ///< Redis does not reply: acquiring throws errc::timeout, in doubt, and a release is unknown.
    };

    fake_lock();

    /// Sets the state. With `taken` or `silent` the holder loses the lock: held.lost() is requested before this
    /// returns.
    void set(state now) const;

    /// Its holder loses it, as if its key had expired. It is free then.
    void expire() const;

private:
    struct memory;
    class lock;
    explicit fake_lock(const std::shared_ptr<memory>& shared);

    std::shared_ptr<memory> memory_;
};

/// A redis-server without persistence, on a socket in a temporary directory. Ends with this object; on Linux also with
/// the thread that made it. On Windows the constructor throws.
///
///     tranca::testing::temporary_redis server;
///     tranca::client redis{server.url()};
class TRANCA_API temporary_redis {
public:
    /// `program`: a path, or a name that is looked up in PATH. Ready when this returns. Throws std::runtime_error.
    explicit temporary_redis(const std::string& program = "redis-server");
    ~temporary_redis();
    temporary_redis(const temporary_redis&) = delete;
    temporary_redis& operator=(const temporary_redis&) = delete;

    /// For tranca::client.
    [[nodiscard]] std::string url() const;

    /// The server's process id. Send SIGSTOP to freeze it, SIGCONT to resume it.
    [[nodiscard]] int pid() const noexcept { return pid_; }

private:
    void end() noexcept;

    std::filesystem::path directory_;
    int owner_;  // the process that made it
    int pid_ = -1;
};

}  // namespace tranca::testing::inline v2
