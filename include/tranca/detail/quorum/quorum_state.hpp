#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include <tranca/connection.hpp>
#include <tranca/detail/quorum/tally.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// What the copies of a quorum share, which sends requests to all masters in parallel. This class is thread-safe.
class quorum_state : public client_state {
public:
    /// Throws errc::invalid_argument as the constructor of quorum does.
    explicit quorum_state(const std::vector<connection>& masters);
    ~quorum_state();

    /// Sends a request to all masters, and returns as soon as their votes decide it.
    [[nodiscard]] tally ask(quorum_request request);

    /// Sends a request to the masters that have not voted yes, without waiting for them.
    void tell_others(const tally& earlier, quorum_request request);

    /// Sends a release to the masters that may have granted a claim, and waits briefly for those that certainly have.
    void withdraw(const tally& claims, quorum_request release);

    std::atomic<bool> has_checked_permissions{false};

private:
    struct links;

    std::vector<std::shared_ptr<session>> masters_;
    process_local<links> links_;  // A forked child starts its own, and sends nothing that its parent has queued.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/quorum/quorum_state.ipp>
#endif
