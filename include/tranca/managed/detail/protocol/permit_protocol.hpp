#pragma once

// The requests of a semaphore and a shared_mutex. The scripts are src/managed/lua/semaphore_*.lua, shared_*.lua and
// permits_*.lua, and docs/managed/format.md describes the keys.

#include <tranca/managed/detail/protocol/protocol.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

enum class permit_role { weighted, reader, writer, upgrade };

struct permit_rules {
    permit_role role = permit_role::weighted;
    std::int64_t limit = 0;    ///< The total number of permits of a semaphore.
    std::int64_t weight = 1;   ///< How many permits of a semaphore one acquisition takes.
    bool is_numbered = false;  ///< Each permit has a number, and each grant has a fencing token.
    milliseconds ttl{0};
    milliseconds grace_period{0};  ///< How long the state outlives the last lease.
    std::string label{};
};

/// An upgrade reuses the reader's owner token, and its release() is a downgrade. If the reader's lease is gone, read()
/// throws errc::lease_lost. If another upgrade is already waiting, read() returns a grant without a fencing token.
class permit_protocol final : public protocol {
public:
    permit_protocol(key name, permit_rules rules);

    request acquire(const token& owner, const std::optional<ticket>& waiting) const override;
    acquire_result read(std::span<const owned_reply> replies) const override;
    std::optional<grant> read_notification(std::string_view fence) const override;

    request release(const holder_id& holder) const override;
    request extend(const holder_id& holder, milliseconds ttl) const override;
    request transfer(const holder_id& holder, const holder_id& successor, milliseconds ttl) const override;
    request adopt(const token& offered, const token& adopter) const override;
    request probe(const token& nobody) const override;
    std::optional<milliseconds> helper_renewal_interval() const noexcept override;
    request renew_helper_keys() const override;
    std::int64_t weight() const noexcept override { return rules_.weight; }

    /// Builds a request that changes the limit and admits the waiters that now fit. The reply is 1.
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

/// Returns the reader's fencing token from a downgrade reply, or nothing if the lease is gone. Throws errc::protocol.
[[nodiscard]] std::optional<std::uint64_t> read_downgrade(const reply_view& received);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
