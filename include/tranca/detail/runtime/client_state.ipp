#include <tranca/detail/runtime/client_state.hpp>

#include <tranca/detail/runtime/io_loop.hpp>
#include <tranca/detail/runtime/local_queue.hpp>
#include <tranca/detail/runtime/plain_fences.hpp>
#include <tranca/detail/runtime/rights.hpp>

namespace tranca::detail {

struct client_state::of_process {
    ~of_process() { io->stop(); }

    std::stop_source closing{};
    const std::stop_token closing_token = closing.get_token();
    queue_registry queues{};
    rights_checks rights{};
    plain_fence_check plain_fences{};
    std::atomic<int> routine_asks{0};
    const std::shared_ptr<io_loop> io = std::make_shared<io_loop>();
};

client_state::client_state(endpoint where, client_options options)
    : where_(std::move(where)), options_(std::move(options)) {
    where_.validate();
    require_positive(options_.max_clock_setback, "max_clock_setback");
    // Both allocate on their first call: now, while there is memory.
    static_cast<void>(current());
    static_cast<void>(no_memory());
}

client_state::~client_state() = default;

client_state::of_process& client_state::current() const { return state_.get(); }
transport& client_state::transport() const { return io().start(where_, options_); }
io_loop& client_state::io() const { return *current().io; }
queue_registry& client_state::queues() const { return current().queues; }
rights_checks& client_state::rights() const { return current().rights; }
plain_fence_check& client_state::plain_fences() const { return current().plain_fences; }
std::atomic<int>& client_state::routine_asks() const { return current().routine_asks; }
const std::stop_token& client_state::closing() const { return current().closing_token; }

bool client_state::was_reached() const noexcept { return io().is_running() && transport().was_reached(); }
bool client_state::is_silent() const noexcept { return io().is_running() && transport().is_silent(); }

endpoint::address client_state::address_for(std::string_view slot_key) const {
    if (where_.servers == endpoint::deployment::single) return address_of(where_);
    return io().is_running() ? transport().servers().known(slot_of(slot_key)) : endpoint::address{};
}

void client_state::close() noexcept {
    current().closing.request_stop();
    if (!io().is_running()) return;
    io().wake_all();
    transport().close();
    drain();
}

void client_state::drain() noexcept {
    if (!io().is_running()) return;
    const auto begun = clock::now();
    const auto until = deadline_after(where_.command_timeout, begun);
    const std::array polled{&transport()};
    sleeper this_thread;
    // The first round does not wait. It is there to close the idle connections.
    for (auto round_ends = begun;; round_ends = deadline_after(milliseconds{1})) {
        if (transport().poll_or_follow()) {
            this_thread.poll_once(polled, round_ends);
        } else {
            this_thread.sleep_until(round_ends);
            transport().stop_following();
        }
        const bool has_work = io().has_coroutines() || transport().has_calls_to_deliver(begun);
        if (!has_work || clock::now() >= until) return;
    }
}

void client_state::report(event::kind what, const key& name, std::string_view detail, std::chrono::nanoseconds elapsed,
                          clock::time_point since) const noexcept {
    const event happening{what, name.bytes(), detail, elapsed, since};
    if (options_.sink) options_.sink->on(happening);
    if (!options_.on_event || !is_failure(what)) return;
    try {
        options_.on_event(happening);
    } catch (...) {
        // Nobody else can be notified.
    }
}

}  // namespace tranca::detail
