#pragma once

// The commands of a mutex. A multi_mutex uses them for each name, and a quorum_mutex on each master.
// The scripts are src/managed/lua/mutex_*.lua, and docs/managed/format.md describes the keys.

#include <tranca/managed/detail/protocol/protocol.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

inline constexpr std::string_view reserved_for_the_queue = "reserved";

class mutex_protocol final : public protocol {
public:
    /// `fence_ttl` is how long the server remembers the last fencing token. Zero disables fencing tokens.
    mutex_protocol(key name, milliseconds ttl, std::string label, milliseconds fence_ttl, bool is_quorum = false)
        : protocol(kind::mutex, std::move(name)),
          ttl_(ttl),
          fence_ttl_(fence_ttl),
          label_(std::move(label)),
          is_quorum_(is_quorum) {}

    request acquire(const token& owner, const std::optional<ticket>& waiting) const override;
    request acquire_fast(const token& owner) const override;
    acquire_result read(std::span<const owned_reply> replies) const override;
    std::optional<grant> read_notification(std::string_view fence) const override;

    request release(const holder_id& holder) const override;
    request extend(const holder_id& holder, milliseconds ttl) const override;
    request transfer(const holder_id& holder, const holder_id& successor, milliseconds ttl) const override;
    request adopt(const token& offered, const token& adopter) const override;
    request probe(const token& nobody) const override;

    /// Renews the lease and issues a new fencing token. The reply is that of an acquire, or an integer if it is lost.
    [[nodiscard]] request confirm(const token& owner) const;

    /// Returns the value of the key while this holder has it.
    [[nodiscard]] std::string value_for(const holder_id& holder) const;

private:
    [[nodiscard]] bool has_fences() const noexcept { return fence_ttl_ > milliseconds::zero(); }

    milliseconds ttl_;
    milliseconds fence_ttl_;
    std::string label_;
    bool is_quorum_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
