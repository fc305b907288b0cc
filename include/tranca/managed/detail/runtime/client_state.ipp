#include <tranca/managed/detail/runtime/client_state.hpp>

#include <tranca/managed/detail/runtime/io_loop.hpp>
#include <tranca/managed/detail/runtime/local_queue.hpp>
#include <tranca/managed/detail/runtime/server_check.hpp>
#include <tranca/managed/detail/runtime/thread_leases.hpp>
#include <tranca/managed/detail/runtime/ticket_limiter.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

struct client_state::process_state {
    process_state(std::shared_ptr<const event_handler> handler, std::size_t max_tickets)
        : tickets(max_tickets), io(std::make_shared<io_loop>(std::move(handler))) {}
    ~process_state() { io->stop(); }

    std::stop_source closing{};
    const std::stop_token closing_token = closing.get_token();
    queue_registry queues{};
    ticket_limiter tickets;
    server_checks checks{};
    thread_leases leases_by_thread{};
    std::atomic<int> ticket_refreshes{0};
    const std::shared_ptr<io_loop> io;
};

static void require_passwords(const endpoint& where, const client_options& options) {
    const bool has_password = !where.password.empty() || !where.password_file.empty() || options.credentials;
    if (!where.user.empty() && !has_password)
        reject_argument("there is a user, but no password, password_file or credentials callback");
    const bool has_sentinel_password =
        !where.sentinel_password.empty() || !where.sentinel_password_file.empty() || options.sentinel_credentials;
    if (!where.sentinel_user.empty() && !has_sentinel_password)
        reject_argument("there is a sentinel_user, but no password or sentinel_credentials callback");
}

client_state::client_state(endpoint where, client_options options)
    : where_(std::move(where)),
      options_(std::move(options)),
      on_event_(std::make_shared<const event_handler>(std::move(options_.on_event))) {
    where_.validate();
    require_passwords(where_, options_);
    // These intervals are multiplied and negated, so extreme values must not remain.
    where_.check_every = std::min<milliseconds>(where_.check_every, longest_duration);
    options_.max_idle_time = std::clamp<milliseconds>(options_.max_idle_time, milliseconds::zero(), longest_duration);
    require_positive(options_.max_clock_setback, "max_clock_setback");
    if (options_.max_queued_waiters == 0) reject_argument("max_queued_waiters must be positive");
    // Both allocate on first use, and are needed later in places that must work when memory is exhausted.
    static_cast<void>(current());
    static_cast<void>(no_memory());
}

client_state::~client_state() = default;

client_state::process_state& client_state::current() const {
    return state_.get(on_event_, options_.max_queued_waiters);
}
transport& client_state::transport() const { return io().start(where_, options_); }
io_loop& client_state::io() const { return *current().io; }
queue_registry& client_state::queues() const { return current().queues; }
ticket_limiter& client_state::tickets() const { return current().tickets; }
server_checks& client_state::checks() const { return current().checks; }
thread_leases& client_state::leases_by_thread() const { return current().leases_by_thread; }
std::atomic<std::ptrdiff_t>& client_state::renewed_leases() const { return io().renewed_leases; }
std::atomic<int>& client_state::ticket_refreshes() const { return current().ticket_refreshes; }
const std::stop_token& client_state::closing() const { return current().closing_token; }

bool client_state::was_reached() const noexcept { return io().is_running() && transport().was_reached(); }
bool client_state::is_unresponsive() const noexcept { return io().is_running() && transport().is_unresponsive(); }

endpoint::address client_state::address_for(std::string_view slot_key) const {
    if (where_.servers == endpoint::deployment::single) return address_of(where_);
    return io().is_running() ? transport().servers().known(slot_of(slot_key)) : endpoint::address{};
}

void client_state::close() noexcept {
    current().closing.request_stop();
    if (io().is_running()) {
        io().wake_all();
        transport().close();
    }
    drain();
    io().await_completions();
}

std::shared_ptr<void> client_state::open_event_scope() {
    struct scope {
        ~scope() { client->io().events().close(); }
        std::shared_ptr<client_state> client;
    };
    auto opened = std::make_shared<scope>();
    opened->client = shared_from_this();
    event_scope_ = opened;
    return opened;
}

void client_state::drain() noexcept {
    if (!io().is_running()) return;
    const auto begun = clock::now();
    const auto until = deadline_after(where_.command_timeout, begun);
    // Registering as a waiter makes the I/O thread read the replies immediately.
    transport().begin_following();
    while ((io().has_work() || transport().has_calls_to_deliver(begun)) && clock::now() < until)
        std::this_thread::sleep_for(std::min<clock::duration>(milliseconds{1}, (clock::now() - begun) / 2));
    transport().end_wait();
}

void client_state::report(event::kind what, const key& name, std::string_view detail, std::chrono::nanoseconds elapsed,
                          clock::time_point since) const noexcept {
    if (!has_event_handler()) return;
    const event reported{what, name.bytes(), detail, elapsed, since};
    if (io().is_this_thread()) io().report_later(reported);
    else io().events().deliver(reported);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
