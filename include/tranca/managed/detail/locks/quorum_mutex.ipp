#include <tranca/managed/quorum_mutex.hpp>

#include <fmt/ranges.h>

#include <tranca/managed/detail/protocol/mutex_protocol.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>
#include <tranca/managed/detail/runtime/quorum_driver.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

using namespace detail;
using namespace std::chrono_literals;

class quorum_lock final : public lock {
public:
    quorum_lock(lock_context context, bool has_fences) : lock(std::move(context)), has_fences_(has_fences) {}

    acquired_lease acquire(wait_context& requester, clock::time_point deadline) const override {
        quorum_driver masters{requester, context(), has_fences_ ? &fences_.get() : nullptr, deadline};
        auto acquired = co_await masters.run();
        co_return acquired ? start_lease(std::move(*acquired)) : nullptr;
    }

private:
    bool has_fences_;
    per_process<fence_proposer> fences_;
};

std::string identity_of(const endpoint& where) {
    if (where.kind == endpoint::transport::unix_socket) return where.path;
    const bool is_loopback = where.host == "localhost" || where.host == "127.0.0.1" || where.host == "::1";
    return fmt::format("{}:{}", is_loopback ? "localhost" : where.host, where.port);
}

// Returns the lease times with the allowance for clock drift added to the safety margin.
lease_times times_of(const quorum_options& options) {
    auto lease = lease_options_in(options);
    static_cast<void>(lease_times{lease});  // Validates first, so that errors show the user's own values.
    const auto drift = options.drift.value_or(ceil_milliseconds(clock::duration{lease.ttl} / 100) + 2ms);
    require_not_negative(drift, "drift");
    if (drift == 0ms) return lease_times{lease};
    const auto margin = lease.margin.value_or(ceil_milliseconds(default_margin(lease.ttl)));
    if (drift >= lease.ttl || margin + drift >= lease.ttl)
        reject_argument("drift ({} ms) plus margin ({} ms) must be less than ttl ({} ms)", drift.count(),
                        margin.count(), lease.ttl.count());
    lease.margin = margin + drift;
    return lease_times{lease};
}

std::shared_ptr<const lock> make_quorum(const quorum_mutex::clients& masters, std::string_view name,
                                        const quorum_options& options) {
    if (masters.empty()) throw error(errc::invalid_argument, "a quorum needs at least one master");
    lock_context context{
        .clients = {}, .commands = {}, .times = times_of(options), .prefix_size = options.prefix.size()};
    std::vector<std::string> identities;
    for (const client& master : masters) {
        if (master.where().servers != endpoint::deployment::single)
            throw error(errc::invalid_argument,
                        "each master of a quorum must be a standalone server, not a Sentinel or Cluster deployment");
        auto identity = identity_of(master.where());
        if (std::ranges::find(identities, identity) != identities.end())
            throw error(errc::invalid_argument,
                        master.where().printable() + ": the same master appears twice in the quorum");
        identities.push_back(std::move(identity));
        context.clients.push_back(state_of(master));
    }
    context.quorum_timeout = options.time_limit.value_or(std::clamp(options.ttl / 20, 1ms, 50ms));
    require_positive(context.quorum_timeout, "time_limit");
    // The mutex scripts issue no fencing tokens here, because the client proposes one token to all masters.
    context.commands.push_back(std::make_shared<mutex_protocol>(main_key_for(options.prefix, name), context.times.ttl(),
                                                                checked_label(options.label), 0ms, true));
    const bool has_fences = options.fencing == fencing::on;
    add_local_queue(context, options.label, std::hash<std::string>{}(fmt::format("{}|{}", identities, has_fences)));
    return std::make_shared<quorum_lock>(std::move(context), has_fences);
}

}  // namespace

quorum_mutex::quorum_mutex(const clients& masters, detail::lock_name name, const quorum_options& options)
    : acquirable(make_quorum(masters, name, options)) {}

}  // namespace tranca::inline TRANCA_ABI::managed
