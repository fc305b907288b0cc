#include <tranca/managed/detail/runtime/renewal_replicator.hpp>

#include <tranca/managed/detail/runtime/io_loop.hpp>
#include <tranca/managed/detail/runtime/replication.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

namespace {

struct wait_timeouts {
    milliseconds for_replicas;  // The argument of WAIT.
    milliseconds for_reply;     // How much longer the connection may stay silent.
};

// WAIT and its reply each get about a third of the shortest lease, which leaves time to replace a dead connection.
wait_timeouts wait_timeouts_for(milliseconds lease_left, milliseconds within, milliseconds command_timeout) {
    // Keeps WAIT from being repeated rapidly near the end of a lease, and from getting 0, which means forever.
    constexpr milliseconds min_wait{50};
    // A shorter `within` is not used, because before Redis 7.2 each repetition also waits for all newer writes.
    constexpr milliseconds min_within{1'000};
    // Keeps a slightly late reply from being mistaken for a dead connection.
    constexpr milliseconds min_reply_time{250};

    const auto third = lease_left / 3;
    return {.for_replicas = std::clamp(third, min_wait, std::max(within, min_within)),
            .for_reply = std::min(std::max(third, min_reply_time), command_timeout)};
}

}  // namespace

// Collects the acknowledgments for the keys of one lease, which may be on several servers.
class renewal_replicator::pending_renewal {
public:
    pending_renewal(renewal_replicator& owner, std::shared_ptr<lease> held, lease_time begun)
        : owner_(owner), held_(std::move(held)), begun_(begun) {
        owner_.pending_.insert(held_.get());
    }
    pending_renewal(const pending_renewal&) = delete;
    ~pending_renewal() { owner_.pending_.erase(held_.get()); }

    [[nodiscard]] lease& held() const noexcept { return *held_; }
    [[nodiscard]] bool is_needed() const noexcept { return !has_failed_ && held_->held(); }

    void fail(const error& failure) noexcept {
        if (is_needed()) held_->on_renewal_failed(failure);
        has_failed_ = true;
    }

    // A former master must not extend a lease, even if it still has replicas.
    void fail_if_master_changed() {
        if (held_->context().client().io().leases().has_master_changed_since(begun_))
            fail(error{errc::try_again, "the master changed before the replicas had acknowledged the renewal"});
    }

    void acknowledge_key(lease_time sent) noexcept {
        first_sent_ = std::min(first_sent_, sent);
        ++acknowledged_;
        if (acknowledged_ == held_->context().key_count()) held_->on_renewal(ownership::ours, first_sent_);
    }

private:
    renewal_replicator& owner_;
    const std::shared_ptr<lease> held_;
    // When the ordinary renewal began. It chose the servers, so a later change of master invalidates them.
    const lease_time begun_;
    // The earliest wait_batch::sent_ of the acknowledged keys. The lease counts from it, as that key expires first.
    lease_time first_sent_ = lease_time::max();
    std::size_t acknowledged_ = 0;
    bool has_failed_ = false;
};

// The keys that one WAIT covers.
class renewal_replicator::wait_batch {
public:
    wait_batch(wait_context& requester, destination target, std::vector<pending_key> keys)
        : requester_(requester),
          target_(std::move(target)),
          keys_(std::move(keys)),
          client_(keys_.front().parent->held().context().clients.front()),
          wanted_(keys_.front().parent->held().context().replicas) {}

    task<void> run() {
        try {
            co_await write_and_wait();
        } catch (const error& failure) {
            for (const auto& renewed : keys_)
                renewed.parent->fail(failure);
        }
    }

private:
    static bool is_obsolete(const pending_key& renewed) noexcept { return !renewed.parent->is_needed(); }

    task<void> write_and_wait() {
        fail_if_master_changed();
        std::erase_if(keys_, is_obsolete);
        if (keys_.empty()) co_return;
        const auto written = send_with_wait(renewals());
        co_await await_replies(*written);
        fail_rejected_renewals(*written);

        // WAIT is repeated until enough replicas acknowledge, a request fails, or no key is left. The loop needs no
        // deadline, because a key becomes obsolete when its lease is released or expires.
        for (auto waited = written;;) {
            fail_if_master_changed();
            std::erase_if(keys_, is_obsolete);
            if (keys_.empty()) co_return;
            const auto shortfall = replica_shortfall(*waited);
            if (!shortfall) break;
            for (const auto& renewed : keys_)
                renewed.parent->held().record_failure(*shortfall);

            waited = send_with_wait(request{});
            co_await await_replies(*waited);
            if (waited->connection_id() != written->connection_id())
                throw error(errc::connection_lost, "the connection was replaced between a renewal and its WAIT");
        }
        for (const auto& renewed : keys_)
            renewed.parent->acknowledge_key(sent_);
    }

    void fail_if_master_changed() const {
        for (const auto& renewed : keys_)
            renewed.parent->fail_if_master_changed();
    }

    // ASKING admits a key whose slot the node is still importing, and has no effect otherwise.
    [[nodiscard]] request renewals() const {
        request commands;
        for (const auto& [parent, index] : keys_) {
            auto& held = parent->held();
            const auto ttl = held.renewal_ttl(sent_);
            held.record_possible_ttl(ttl);
            commands.add_request(script::with_text(held.context().commands_of(index).extend(held.holder(index), ttl)));
        }
        if (client_->is_cluster()) return with_asking(commands);
        return commands;
    }

    void fail_rejected_renewals(call& answered) const {
        for (std::size_t i = 0; i < keys_.size(); ++i) {
            // In a Cluster each key has two replies, of which the first belongs to ASKING.
            const auto& result = answered.replies()[client_->is_cluster() ? 2 * i + 1 : i];
            auto& parent = *keys_[i].parent;
            if (result.is_error()) parent.fail(error{reason_in(result), printable(result.text(), 500)});
            else if (result_of(result) != ownership::ours)
                parent.fail(error{errc::try_again, "the repeated renewal was rejected"});
        }
    }

    [[nodiscard]] wait_timeouts next_timeouts() const {
        auto soonest_end = clock::time_point::max();
        auto longest_within = milliseconds::zero();
        for (const auto& renewed : keys_) {
            const auto& held = renewed.parent->held();
            soonest_end = std::min(soonest_end, held.valid_until());
            longest_within = std::max<milliseconds>(longest_within, held.context().replicas.within);
        }
        const auto lease_left = ceil_milliseconds(soonest_end - clock::now());
        return wait_timeouts_for(lease_left, longest_within, client_->where().command_timeout);
    }

    [[nodiscard]] std::shared_ptr<call> send_with_wait(request commands) {
        const auto timeouts = next_timeouts();
        wanted_.within = timeouts.for_replicas;
        commands.add_request(wait_request(wanted_));
        const call_options options{.node = target_.first,
                                   .timeout = timeouts.for_replicas + timeouts.for_reply,
                                   .reservation = target_.second};
        auto outgoing = std::make_shared<call>(std::move(commands), options, requester_.get_waker());
        client_->transport().send(outgoing);
        return outgoing;
    }

    // The transport completes every call, but a long WAIT must not keep a destroyed client's threads alive.
    task<void> await_replies(call& sent) {
        const client_list clients{&client_, 1};
        while (!sent.is_done()) {
            const bool is_closing = client_->closing().stop_requested();
            if (is_closing && std::ranges::all_of(keys_, is_obsolete))
                throw error(errc::stopped, "the client was destroyed");
            const auto next_check = is_closing ? deadline_after(20ms) : clock::time_point::max();
            co_await requester_.wait_until(next_check, clients);
        }
        if (sent.replies().empty() || sent.replies().back().is_error()) throw *sent.failure();
    }

    // Returns errc::too_few_replicas, or nothing if the WAIT was satisfied.
    [[nodiscard]] std::optional<error> replica_shortfall(call& answered) const try {
        require_enough_replicas(wanted_, answered.replies().back());
        return std::nullopt;
    } catch (const error& failure) {
        if (failure.reason() != errc::too_few_replicas) throw;
        return failure;
    }

    wait_context& requester_;
    const destination target_;
    std::vector<pending_key> keys_;
    const std::shared_ptr<client_state> client_;
    replicas wanted_;  // `within` is the timeout of the last WAIT.
    // A time just before the renewals were repeated. Repeating the WAIT does not move it, because that renews nothing.
    const lease_time sent_ = lease_now();
};

void renewal_replicator::add(const std::shared_ptr<lease>& held, const server_map& servers, lease_time begun) {
    if (pending_.contains(held.get())) return;
    const auto parent = std::make_shared<pending_renewal>(*this, held, begun);
    for (const auto& [index, server] : servers) {
        const destination target{server, reservation_for(held->context().replicas)};
        if (queues_.contains(target)) {
            queues_.at(target).push_back({parent, index});
            continue;
        }
        const scope_fail remove_queue{[&] { queues_.erase(target); }};
        queues_[target].push_back({parent, index});
        const auto requester = std::make_shared<async_context>(held->context().client());
        requester->start_urgently(serve(requester, target));
    }
}

// An exception such as std::bad_alloc is only reported, because the renewals are due again before their leases end.
detached renewal_replicator::serve(std::shared_ptr<async_context> requester, destination target) {
    auto& queue = queues_.at(target);
    const auto client = queue.front().parent->held().context().clients.front();
    try {
        while (!queue.empty()) {
            wait_batch next{*requester, target, std::exchange(queue, {})};
            co_await next.run();
        }
    } catch (...) {
        client->io().report_exception();
    }
    queues_.erase(target);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
