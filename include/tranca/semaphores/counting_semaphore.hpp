#pragma once

/// @file
/// The interface that all semaphores share.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <tranca/detail/leases/server_primitive.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// The base class of the four semaphores, which admit a limited number of holders at a time.
///
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
class counting_semaphore : public detail::server_primitive {
public:
    /// Returns the number of permits that was passed to the constructor.
    [[nodiscard]] std::int64_t limit() const noexcept { return limit_; }

    /// Counts the free permits, for example for a metric. Other clients may take them at any time.
    ///
    /// @return a number from zero to limit().
    /// @throws error if Redis is unavailable or rejects a command.
    [[nodiscard]] std::int64_t available() const {
        try {
            return count_free_permits();
        } catch (const error& failure) {
            throw store().cannot("count the permits of", failure);
        }
    }

protected:
    /// @cond INTERNAL
    counting_semaphore(std::shared_ptr<const detail::server_store> permits, std::int64_t count,
                       detail::poll_schedule polling)
        : server_primitive(std::move(permits), polling), limit_(count) {
        if (count <= 0)
            throw error(errc::invalid_argument, "limit (" + std::to_string(count) + ") must be greater than 0");
    }

    [[nodiscard]] std::int64_t count_free_permits() const {
        const auto holders = store().query([this] { return count_holders(); });
        if (holders < 0) throw error(errc::protocol, "expected a number of holders");
        return holders < limit_ ? limit_ - holders : 0;
    }
    /// @endcond

private:
    std::int64_t wait_group_size() const noexcept override { return limit_; }

    /// Counts the permits that have not expired.
    virtual std::int64_t count_holders() const = 0;

    std::int64_t limit_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
