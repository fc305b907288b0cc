#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <chrono>
#include <stop_token>
#include <string_view>

#include <tranca/acquirable.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2 {

class client;

/// How an upgrade went.
enum class upgrade_result {
    upgraded,  ///< It is the writer now.
    busy,      ///< Other readers are still in; it is a reader as before.
    refused,   ///< Another reader waits to upgrade, or an earlier change was in doubt: release it, and acquire anew.
    lost,      ///< The lease was lost.
};

/// The readers' side of a shared_mutex.
class TRANCA_API shared_side : public acquirable {
private:
    friend class shared_mutex;
    explicit shared_side(std::shared_ptr<const detail::lock> impl) noexcept : acquirable(std::move(impl)) {}
};

/// Many readers or one writer at a time, across processes and machines that use the same Redis.
///
///     tranca::shared_mutex prices{redis, "prices"};
///     tranca::guard reading = prices.shared().acquire();   // beside other readers
///     tranca::guard writing = prices.acquire();            // alone
///
/// Guarantees
/// - Each holder has a lease of its own, which is renewed.
/// - Readers and writers are served in the order of their arrival, so neither starves. An upgrade goes first.
/// - Upgrade and downgrade are atomic.
/// - A writer's fence() is larger than all before. Readers whose holds overlap share a larger one: a resource that
///   checks reads, too, refuses a late writer.
///
/// Not guaranteed
/// - What no lease can guarantee: see mutex.
/// - A larger fence for a reader that joins others after a failover, if the new master has missed the last writer.
/// - That a killed writer delays nobody. The readers behind it may wait up to 3 s longer.
/// - That a downgrade lasts: a delayed upgrade request can undo it. Other readers then wait until the release.
/// - Thread safety of concurrent upgrades or downgrades of one guard.
///
/// On the server a name costs two keys while it is in use, and two more while somebody waits.
class TRANCA_API shared_mutex : public acquirable {
public:
    /// Throws errc::invalid_argument for a bad name or option. No I/O.
    shared_mutex(const client& redis, std::string_view name, const shared_options& options = {});
    shared_mutex(const client&&, std::string_view, const shared_options& = {}) = delete;  // give the client a name

    /// The same lock for readers. No I/O.
    [[nodiscard]] shared_side shared() const;

    /// Makes a writer's guard a reader's; a reader's stays as it is. False: it is lost. Throws errc::invalid_argument
    /// for a guard of another lock or ttl, and error if Redis is unavailable: it then holds at least as a reader. One
    /// round trip.
    [[nodiscard]] bool downgrade(guard& held) const;

    /// Makes a reader's guard the writer's if no other reader is in. Throws as downgrade(). Takes one round trip,
    /// and another with `replicas`. A writer's guard stays as it is.
    [[nodiscard]] upgrade_result try_upgrade(guard& held) const {
        return try_upgrade_until(held, (clock::time_point::min)());
    }

    /// The same, but waits for the other readers to leave. No new one enters meanwhile.
    template <class Rep, class Period>
    [[nodiscard]] upgrade_result try_upgrade_for(guard& held, std::chrono::duration<Rep, Period> wait,
                                                 const std::stop_token& stop = {}) const {
        return try_upgrade_until(held, detail::deadline_after(detail::ceil_milliseconds(wait)), stop);
    }

    /// The same until `deadline`.
    [[nodiscard]] upgrade_result try_upgrade_until(guard& held, clock::time_point deadline,
                                                   const std::stop_token& stop = {}) const;

    /// The same for any other clock.
    template <class Clock, class Duration>
    [[nodiscard]] upgrade_result try_upgrade_until(guard& held, std::chrono::time_point<Clock, Duration> deadline,
                                                   const std::stop_token& stop = {}) const {
        for (;;) {
            const auto result = try_upgrade_for(held, detail::time_left_until(deadline), stop);
            if (result != upgrade_result::busy || stop.stop_requested()) return result;
            if (detail::time_left_until(deadline).count() <= 0) return result;
        }
    }
};

}  // namespace tranca::inline v2
