#include <tranca/managed/detail/runtime/background_requests.hpp>

#include <tranca/managed/detail/runtime/io_loop.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

std::shared_ptr<call> send_in_background(const lock_context& lock, std::size_t index,
                                         const std::function<request()>& make_request, bool is_release) noexcept try {
    auto& client = lock.client(index);
    const call_options options{.slot = client.slot_of(lock.name(index).bytes()),
                               .is_idempotent = true,
                               .retry_until = lock.times.expired_by(clock::now()),
                               .is_release = is_release,
                               .allows_unconfirmed_route = true};
    auto outgoing = std::make_shared<call>(make_request(), options);
    client.transport().send_in_background(outgoing);
    return outgoing;
} catch (...) {
    lock.client().io().report_exception(lock.name(index).bytes());
    return nullptr;  // The lock still expires after its TTL.
}

std::shared_ptr<call> release_in_background(const lock_context& lock, std::size_t index, const token& owner,
                                            bool acquire_may_arrive_late) noexcept {
    const auto make_release = [&] { return lock.commands_of(index).release(owner); };
    auto sent = send_in_background(lock, index, make_release, /*is_release=*/true);
    if (acquire_may_arrive_late) repeat_release(lock, index, owner, sent);
    return sent;
}

static detached run_repeats(std::shared_ptr<wait_context> requester, lock_context lock, token owner,
                            std::shared_ptr<call> last) {
    try {
        for (const auto pause : {250ms, 1'000ms, 4'000ms, 16'000ms}) {
            if (last) last->add_waker(requester->get_waker());
            while (last && !last->is_done() && !requester->is_stopped())
                co_await requester->wait_until(clock::time_point::max(), lock.clients);
            co_await sleep_until(*requester, deadline_after(pause));
            if (requester->is_stopped()) break;
            last = release_in_background(lock, 0, owner, /*acquire_may_arrive_late=*/false);
            if (pause >= lock.times.ttl()) break;
        }
    } catch (...) {
        lock.client().io().report_exception(lock.name().bytes());
    }
}

void repeat_release(const lock_context& lock, std::size_t index, const token& owner,
                    std::shared_ptr<call> first) noexcept try {
    const auto& client = lock.clients_of(index).front();
    const auto requester = std::make_shared<async_context>(*client, std::stop_token{}, client->closing());
    const lock_context one_key{{client}, {lock.commands[lock.is_quorum() ? 0 : index]}, lock.times};
    requester->start(run_repeats(requester, one_key, owner, std::move(first)));
} catch (...) {
    lock.client().io().report_exception(lock.name(index).bytes());
}

task<bool> await_releases(wait_context& requester, client_list clients, std::span<const std::shared_ptr<call>> releases,
                          clock::time_point until) {
    until = std::min(until, deadline_after(250ms));
    bool are_confirmed = true;
    for (const auto& release : releases) {
        if (release) release->add_waker(requester.get_waker());
        while (release && !release->is_done() && clock::now() < until)
            co_await requester.wait_until(until, clients);
        are_confirmed =
            are_confirmed && release && release->is_done() && !release->failure() && !release->is_in_doubt();
    }
    co_return are_confirmed;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
