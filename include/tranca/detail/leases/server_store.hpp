#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/detail/leases/holder_store.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

class scripted_transaction;

/// The sets of ACL permissions that a release can need.
enum class release_permissions { lock, multi_lock, readers, permits, atomic_permits };

/// What the script of a commit needs in order to wake the next waiter. See fifo/fifo_scripts.hpp.
struct wake_up {
    std::string function;      ///< Defines the Lua function wake(queue).
    std::string queue_suffix;  ///< The queue's key without the lock's key at its start.
};

/// A store whose keys are on one server. Each subclass supplies an idempotent script for a release and one for an
/// extension, which return an `ownership`. This class runs them through the connection's recovery layer.
class server_store : public holder_store {
public:
    [[nodiscard]] virtual arguments release_command(const std::string& owner) const = 0;
    [[nodiscard]] virtual arguments extend_command(const std::string& owner) const = 0;

    /// Adds the release to the connection's unconfirmed_releases, which a later lock operation resends.
    void release_later(const std::string& owner) const noexcept final;

    bool has_unconfirmed_releases() const final { return !unconfirmed().empty(); }

    prepared_transaction prepare_transaction(const std::string& owner, const std::vector<command_words>& commands,
                                             bool releases) const override;

    /// Throws if the ACL user could acquire a lock but never release it. Once the check has passed on a connection, it
    /// sends no more requests. It can miss a permission, because a script may return before it reaches the forbidden
    /// command.
    void check_permissions() const;

    /// Sends one extension, and returns whether `owner` holds the lock.
    [[nodiscard]] bool send_extension(const std::string& owner) const;

    /// Begins a lock operation in the connection's recovery layer.
    [[nodiscard]] recovery begin(operation kind) const noexcept { return {redis, failures_, kind, key}; }

    /// Runs an operation that claims nothing, and whose failure therefore leaves nothing in doubt.
    template <class Requests>
    auto query(const Requests& requests) const {
        try {
            return begin(operation::repeatable).run(requests);
        } catch (const error& failure) {
            throw with_effect(failure, effect::none);
        }
    }

    [[nodiscard]] const unconfirmed_releases& unconfirmed() const;

    session& redis;

protected:
    server_store(const connection& server, std::vector<std::string> all_keys, std::optional<lease_terms> terms);

    // This constructor must not be inline. To delegate, g++ refers to the other one's complete-object symbol (C1),
    // which a library compiled with clang lacks because the class is abstract.
    server_store(const connection& server, std::string_view prefix, std::string_view name,
                 std::optional<lease_terms> terms);

private:
    [[nodiscard]] virtual release_permissions permissions() const noexcept = 0;

    /// Returns empty strings unless the lock has a queue on the server.
    [[nodiscard]] virtual wake_up wake_up_after_commit() const { return {}; }

    std::chrono::nanoseconds run_extension(const std::string& owner,
                                           std::optional<std::chrono::nanoseconds> old_end) const final;
    release_outcome run_release(const std::string& owner) const final;
    std::optional<commit_outcome> run_transaction(const scripted_transaction& request,
                                                  std::string_view wake_function) const;
    ownership run_script(const arguments& eval, const send_options& options = {}) const;

    recovery_state& failures_;
};

/// The store of a semaphore.
class semaphore_store : public server_store {
public:
    prepared_transaction prepare_transaction(const std::string&, const std::vector<command_words>&, bool) const final {
        throw error(errc::invalid_argument, "a semaphore does not support this, because it has several holders");
    }

protected:
    using server_store::server_store;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/leases/server_store.ipp>
#endif
