#pragma once

// The requests of a semaphore and a shared_mutex. The scripts are src/lua/semaphore_*.lua, shared_*.lua and
// permits_*.lua, and docs/format.md describes the keys.

#include <tranca/detail/protocol/protocol.hpp>

namespace tranca::inline v2::detail {

enum class permit_role { weighted, reader, writer, upgrade };

struct permit_rules {
    permit_role role = permit_role::weighted;
    std::int64_t limit = 0;    ///< Of a semaphore.
    std::int64_t weight = 1;   ///< How many permits of a semaphore one acquisition takes.
    bool is_numbered = false;  ///< Each permit has a number, and each grant a fence.
    milliseconds ttl{0};
    milliseconds grace_period{0};  ///< How long the state outlives the last lease.
    std::string label{};
};

/// An upgrade uses the token of the reader's lease, and its release() is a downgrade.
/// If the reader's lease is gone, read() throws errc::lease_lost. If another upgrade waits, the grant has no fence.
class permit_protocol final : public protocol {
public:
    permit_protocol(key name, permit_rules rules);

    request acquire(const token& owner, const std::optional<ticket>& waiting) const override;
    acquire_result read(std::span<const reply> replies) const override;
    std::optional<grant> read_notice(std::string_view fence) const override;

    request release(const holder_id& holder) const override;
    request extend(const holder_id& holder, milliseconds ttl) const override;
    request transfer(const holder_id& holder, const holder_id& successor, milliseconds ttl) const override;
    request adopt(const token& offered, const token& adopter) const override;
    request probe(const token& nobody) const override;
    std::optional<milliseconds> helper_renewal_interval() const noexcept override;
    request renew_helper_keys() const override;
    std::int64_t weight() const noexcept override { return rules_.weight; }

    /// Also admits the waiters that fit under the new limit. The reply is 1.
    [[nodiscard]] request set_limit(std::int64_t limit) const;

    [[nodiscard]] const permit_rules& rules() const noexcept { return rules_; }

private:
    [[nodiscard]] bool is_semaphore() const noexcept { return rules_.role == permit_role::weighted; }
    [[nodiscard]] std::string owner_text(const holder_id& holder, permit_role role) const;
    [[nodiscard]] std::vector<permit_role> possible_roles(const holder_id& holder) const;
    [[nodiscard]] const script& acquire_script() const noexcept;
    [[nodiscard]] grant read_grant(std::string_view text) const;

    permit_rules rules_;
};

/// Reads the reply to a downgrade: the reader's fence. Empty: the lease is gone. Throws errc::protocol.
[[nodiscard]] std::optional<std::uint64_t> read_downgrade(const reply_view& received);

}  // namespace tranca::inline v2::detail
