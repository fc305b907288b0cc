#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include <tranca/connection.hpp>
#include <tranca/detail/quorum/tally.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The state that all copies of a quorum share. It sends requests to the masters in parallel, through one master_link
/// each. This class is thread-safe.
class quorum_state : public client_state {
public:
    /// Throws errc::invalid_argument as the constructor of quorum does.
    explicit quorum_state(const std::vector<connection>& masters);
    ~quorum_state();

    /// Sends a request to all masters, and returns as soon as their votes decide it, while the slower masters finish in
    /// the background. The result can be undecided if masters fail or lag.
    [[nodiscard]] tally ask(quorum_request request);

    /// Sends a request to the masters that have not voted yes in `earlier`, without waiting for their replies.
    void tell_others(const tally& earlier, quorum_request request);

    /// Undoes a claim that has not led to a lock. Sends `release` to every master that has not voted no in `claims`,
    /// and waits briefly for the masters that have voted yes.
    void withdraw(const tally& claims, quorum_request release);

    std::atomic<bool> has_checked_permissions{false};

private:
    struct links;

    std::vector<std::shared_ptr<session>> masters_;
    // A forked child starts its own links, and so sends nothing that its parent has queued.
    process_local<links> links_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/quorum/quorum_state.ipp>
#endif
