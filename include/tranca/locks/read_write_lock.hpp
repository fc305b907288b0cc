#pragma once

/// @file
/// A lock that readers share.

#include <cstdint>
#include <memory>
#include <string>

#include <tranca/locks/fifo_lock.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// The shared side of a read_write_lock. Its guards have no fencing token, and reject commit() and transaction().
class read_lock final : public detail::server_primitive {
public:
    /// Creates a handle to a lock, with the parameters and errors of fifo_lock.
    read_lock(const connection& server, detail::lock_name name, const lock_options& options = {})
        : server_primitive(std::make_shared<detail::reader_store>(server, name, options),
                           {options.poll, options.max_poll}) {}

private:
    // Readers whose lock key was deleted have lost their leases, and must not get them back.
    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        constexpr std::string_view claim = R"lua(
local lock, readers, owner, ttl = KEYS[1], KEYS[2], ARGV[1], ARGV[2]
local holder = redis.call('GET', lock)
if not holder and redis.call('ZRANGE', readers, 0, 0)[1] then redis.call('DEL', readers) end
local place = must_wait(not holder or holder == 'readers')
if place then return place end
set_lease(lock, readers, owner, ttl)
return owner
)lua";
        const auto script = std::string{detail::reader_functions}.append(claim);
        const auto admitted = redis.claim_in_turn(script, store_as<detail::reader_store>().readers_key);
        if (admitted && *admitted != owner) throw error(errc::protocol, "expected the reader's own token");
        return admitted.has_value();
    }

    // This limits only how many waiting readers of a connection take tickets at once, so that all of them can block.
    std::int64_t max_holders() const noexcept override { return 4; }
};

/// Admits either any number of readers or one writer, in the FIFO order of a fifo_lock. A reader enters if no writer
/// holds the lock or waits ahead of it, so neither side starves.
///
/// @code
/// const tranca::read_write_lock prices{connection, "prices"};
/// if (auto reading = prices.read().try_acquire_for(5s)) do_work();
/// prices.write().acquire().commit({{"HSET", "prices", "lamp", 20}});
/// @endcode
///
/// Each reader has a lease of its own. While there is one, every other lock of the same name is busy.
///
/// **Failure mode:** a reader that acquires either side again may wait for itself, until its own lease expires.
///
/// Threads may share an object of this class.
///
/// Source: the fair reader-writer lock of Mellor-Crummey and Scott (1991).
class read_write_lock {
public:
    /// Creates a handle to a lock, with the parameters and errors of fifo_lock.
    read_write_lock(const connection& server, detail::lock_name name, const lock_options& options = {})
        : read_(server, name, options), write_(server, name, options) {}

    /// Returns a handle to the shared side.
    [[nodiscard]] read_lock read() const { return read_; }

    /// Returns a handle to the exclusive side.
    [[nodiscard]] fifo_lock write() const { return write_; }

private:
    read_lock read_;
    fifo_lock write_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
