#include <tranca/managed/detail/protocol/mutex_protocol.hpp>
#include <tranca/managed/detail/protocol/permit_protocol.hpp>
#include <tranca/managed/detail/runtime/client_state.hpp>
#include <tranca/managed/detail/runtime/io_loop.hpp>

#include "managed/support/script_calls.hpp"
#include "verify/interleave/managed/managed_client.hpp"

namespace tranca::interleave {

namespace {

detached occupy([[maybe_unused]] std::shared_ptr<async_context> requester, std::promise<void> begun,
                std::future<void> end) {
    begun.set_value();
    end.wait();
    co_return;
}

class managed_client final : public background_client {
public:
    explicit managed_client(const gate& proxy)
        : redis(proxy.url() + "?command_timeout=3600s", {.max_idle_time = 24h}), gate_(proxy) {
        const auto requester = std::make_shared<async_context>(*state_of(redis));
        std::promise<void> begun;
        const auto is_occupied = begun.get_future();
        requester->start(occupy(requester, std::move(begun), frees_io_thread_.get_future()));
        is_occupied.wait();
        state_of(redis)->renewed_leases() -= 1'000;  // so the client's thread does all I/O, even while it holds a lease
    }

    ~managed_client() override { frees_io_thread_.set_value(); }

    void subscribe() override {
        auto& subscriptions = state_of(redis)->transport().subscriptions();
        const auto server = address_of(redis.where());
        for (; !gate_.is_subscribed() || subscriptions.channel_of(server).empty(); poll_once(30s))
            subscriptions.on_lock_busy(server, {}, false);
        subscriptions.on_lock_busy(server, subscriptions.channel_of(server), true);
        await_background_calls();
    }

    // Does the work of the I/O thread. Every other iteration does not wait, because it may only have to drop a canceled
    // call.
    void await_background_calls() override {
        for (bool waits = false; state_of(redis)->transport().has_calls_to_deliver(clock::time_point::max());
             waits = !waits)
            poll_once(waits ? 30s : 0s);
    }

    [[nodiscard]] bool is_connecting() const override { return state_of(redis)->transport().is_connecting(); }

    client redis;

private:
    void poll_once(clock::duration limit) {
        const auto& state = state_of(redis);
        blocking_context this_thread;
        static_cast<void>(this_thread.wait_until(clock::now() + limit, {&state, 1}));
    }

    const gate& gate_;
    std::promise<void> frees_io_thread_;
};

named_script name_script(const char* name, const detail::script& which) {
    return {name, std::string{which.text}, std::string{which.sha1()}, testing::is_release_script(which.sha1())};
}

}  // namespace

std::unique_ptr<background_client> make_background_client(const gate& proxy) {
    return std::make_unique<managed_client>(proxy);
}

client& client_of(worker& self) { return static_cast<managed_client&>(self.background()).redis; }

const std::vector<named_script>& all_scripts() {
#define NAMED(name) name_script(#name, detail::scripts::name)
    static const std::vector<named_script> table{NAMED(fenced_read),         NAMED(fenced_write),
                                                 NAMED(mutex_acquire),       NAMED(mutex_adopt),
                                                 NAMED(mutex_confirm),       NAMED(mutex_extend),
                                                 NAMED(mutex_release),       NAMED(mutex_transaction),
                                                 NAMED(mutex_transfer),      NAMED(permits_extend),
                                                 NAMED(permits_renew_state), NAMED(permits_transfer),
                                                 NAMED(semaphore_acquire),   NAMED(semaphore_acquire_numbered),
                                                 NAMED(semaphore_adopt),     NAMED(semaphore_release),
                                                 NAMED(semaphore_set_limit), NAMED(shared_acquire),
                                                 NAMED(shared_downgrade),    NAMED(shared_release),
                                                 NAMED(shared_upgrade)};
#undef NAMED
    return table;
}

}  // namespace tranca::interleave
