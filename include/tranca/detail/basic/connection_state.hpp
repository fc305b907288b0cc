#pragma once

// Redis keeps some state for each connection, which a reconnect discards. Commands that set such state for good are
// rejected, and the temporary state of WATCH and MULTI is tracked.

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Throws errc::invalid_argument if the command would change what later commands on its connection mean.
inline void require_stateless(const std::vector<std::string_view>& command) {
    const auto name = command.front();
    const auto reject = [&](const char* reason) { throw error(errc::invalid_argument, std::string{name} + reason); };
    if (is_one_of(name, {"SELECT"}))
        reject(" would be lost on reconnecting; set connection_options::database, or send it in a context factory");
    if (is_one_of(name, {"AUTH"}) || (is_one_of(name, {"HELLO"}) && command.size() > 1))
        reject(
            " would be lost on reconnecting; set connection_options::user and password, or send it in a context "
            "factory");
    if (is_one_of(name, {"RESET"}))
        reject(" would undo connection_options::database and user; send DISCARD or UNWATCH");
}

/// Follows the application's WATCH and MULTI commands, so that a transaction never runs after its WATCH was lost.
///
/// A lost WATCH is treated as Redis treats a changed key: the next transaction fails, unless the application starts
/// over with UNWATCH or, once it has seen the connection fail, by watching the same keys again.
class transaction_state {
public:
    /// Throws if the application must not send this command.
    void before_sending(const std::vector<std::string_view>& command) {
        const auto name = command.front();
        if (is_one_of(name, {"UNWATCH"}) && !is_in_multi_) forget_loss();
        const bool must_report = std::exchange(has_unreported_loss_, false);
        if (is_one_of(name, {"MULTI"}) && !lost_keys_.empty()) reject_transaction();
        if (must_report) throw error(errc::connection_lost, "the connection was closed after WATCH or MULTI");
        if (is_one_of(name, {"WATCH"})) watch(command);  // A MULTI may follow in the same pipeline.
    }

    /// Records the server's reply to one of the application's commands.
    void on_reply(const std::vector<std::string_view>& command, bool is_error) {
        const auto name = command.front();
        // An EXEC ends the transaction even if it fails.
        if (is_error && !is_one_of(name, {"EXEC"})) return;
        const bool ends_transaction =
            is_in_multi_ ? is_one_of(name, {"EXEC", "DISCARD"}) : is_one_of(name, {"UNWATCH"});
        if (ends_transaction) *this = {};
        if (is_one_of(name, {"MULTI"})) is_in_multi_ = true;
        if (is_one_of(name, {"WATCH"})) watch(command);
    }

    /// Records that the connection is gone, which makes the application's next command fail if it relied on it.
    void on_disconnect() noexcept {
        if (is_in_multi_ || !watched_keys_.empty()) has_unreported_loss_ = true;
        is_in_multi_ = false;
        lose_watches();
    }

    /// Records that one of the application's commands has failed together with the connection.
    void on_reported_disconnect() noexcept {
        on_disconnect();
        has_unreported_loss_ = false;
    }

    /// Records that a semaphore runs EXEC, which cancels every WATCH.
    void on_internal_exec() noexcept {
        if (!watched_keys_.empty()) was_canceled_ = true;
        lose_watches();
    }

    [[nodiscard]] bool is_in_multi() const noexcept { return is_in_multi_; }

private:
    void watch(const std::vector<std::string_view>& command) {
        for (std::size_t i = 1; i < command.size(); ++i) {
            watched_keys_.emplace(command[i]);
            if (!was_canceled_) lost_keys_.erase(std::string{command[i]});
        }
    }

    void forget_loss() noexcept {
        lost_keys_.clear();
        has_unreported_loss_ = was_canceled_ = false;
    }

    void lose_watches() noexcept {
        lost_keys_.merge(watched_keys_);
        watched_keys_.clear();
    }

    [[noreturn]] void reject_transaction() {
        const auto subject = "the WATCH of \"" + printable(*lost_keys_.begin()) + '"';
        const bool is_temporary = !was_canceled_;
        forget_loss();
        if (is_temporary) throw error(errc::try_again, subject + " was lost with its connection");
        throw error(errc::invalid_argument, subject + " was canceled by a semaphore; acquire the permit before WATCH");
    }

    std::set<std::string> watched_keys_;
    std::set<std::string> lost_keys_;  // Keys that the application believes to be watched.
    bool is_in_multi_ = false;
    bool has_unreported_loss_ = false;
    bool was_canceled_ = false;  // The keys were lost to a semaphore, so a retry would fail in the same way.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
