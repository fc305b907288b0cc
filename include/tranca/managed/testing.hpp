#pragma once

/// @file
/// A fake lock and a temporary Redis server for application tests.

#include <tranca/managed/detail/config.hpp>

#include <filesystem>
#include <memory>
#include <string>

#include <tranca/managed/acquirable.hpp>

/// Helpers for testing programs that use tranca.
namespace tranca::inline TRANCA_ABI::managed::testing {

/// An in-memory lock for unit tests of code that takes a `const acquirable&`. It needs no server, and simulates
/// rare failures on demand.
///
/// @code
/// #include <cassert>
/// #include <tranca/managed/testing.hpp>
///
/// const tranca::managed::testing::fake_lock invoices;
/// const tranca::managed::guard held = invoices.acquire();
/// invoices.expire();
/// assert(!held && held.lost().stop_requested());
/// @endcode
///
/// The lock has one holder at a time, issues fencing tokens, and never expires by itself. Unlike a real lock, it is
/// free immediately after guard::release_after() or guard::abandon(), so call `set(state::taken)` to keep it busy.
///
/// This class is thread-safe.
class TRANCA_API fake_lock : public acquirable {
public:
    /// The situation to simulate.
    enum class state {
        /// The lock works normally, and no other process wants it.
        working,
        /// Another process holds the lock, so try_acquire() returns an empty guard and a wait continues.
        taken,
        /// Redis does not reply. Acquiring throws errc::timeout with error::in_doubt() set, and releasing returns
        /// release_result::unknown.
        silent,
    };

    /// Creates a free lock in the `working` state.
    fake_lock();

    /// Changes the simulated situation. With `taken` or `silent`, the current holder loses the lock, and its
    /// guard::lost() stop token is triggered before this function returns.
    void set(state now) const;

    /// Makes the current holder lose the lock as if its key had expired, and resets the state to `working`.
    void expire() const;

private:
    struct memory;
    class lock;
    explicit fake_lock(const std::shared_ptr<memory>& shared);

    std::shared_ptr<memory> memory_;
};

/// Runs a redis-server without persistence on a Unix socket in a temporary directory.
///
/// @code
/// #include <tranca/managed/testing.hpp>
///
/// const tranca::managed::testing::temporary_redis server;
/// tranca::managed::client isolated{server.url()};
/// isolated.command("PING");
/// @endcode
///
/// The server stops when this object is destroyed, and on Linux also when the thread that created it exits. The
/// accessors are thread-safe.
class TRANCA_API temporary_redis {
public:
    /// Starts the server and waits until it accepts commands.
    ///
    /// @param program The path of the executable, or a name to search for in PATH.
    /// @throws std::runtime_error if the server does not start within 10 s, and always on Windows.
    explicit temporary_redis(const std::string& program = "redis-server");

    /// Kills the server and removes its directory, unless this object was inherited through fork().
    ~temporary_redis();

    temporary_redis(const temporary_redis&) = delete;
    temporary_redis& operator=(const temporary_redis&) = delete;

    /// Returns the URL to pass to a client.
    [[nodiscard]] std::string url() const;

    /// Returns the server's process ID. Send it SIGSTOP to simulate a hang, and SIGCONT to resume it.
    [[nodiscard]] int pid() const noexcept { return pid_; }

private:
    void end() noexcept;

    std::filesystem::path directory_;
    int owner_;  // The ID of the process that started the server.
    int pid_ = -1;
};

}  // namespace tranca::inline TRANCA_ABI::managed::testing
