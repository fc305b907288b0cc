#include "verify/interleave/worker.hpp"

#include <tranca/detail/session/round_trip.hpp>

namespace tranca::interleave {

using namespace std::chrono_literals;

worker::worker(shared_state& shared, std::size_t number, const testing::address& server)
    : shared_(shared), number_(number), gate_(server) {}

redisContext* worker::connect_to_gate() {
    tranca::detail::hiredis::context_ptr context{::redisConnectUnix(gate_.socket_path().c_str())};
    ::redisSetTimeout(context.get(), tranca::detail::os::to_timeval(1h));
    thread_.stepped_socket = context->fd;
    return context.release();
}

void worker::reset() {
    stop_ = std::stop_source{};
    tokens_.clear();
    late_request_.reset();
    has_begun_ = has_stop_token_ = leaves_with_next_request_ = false;
    request_count_ = fault_count_ = 0;
}

void worker::run(const body& work) {
    try {
        work(*this);
    } catch (const error& failure) {
        note(std::string{"error: "} + failure.what());
        shared_.in_doubt = shared_.in_doubt || failure.in_doubt();
        if (fault_count_ == 0 && !shared_.has_time_passed && !shared_.has_evicted)
            shared_.holders.report(std::string{"an error without an injected fault: "} + failure.what());
    } catch (const std::exception& failure) {
        shared_.holders.report(std::string{"an exception: "} + failure.what());
    }
    shared_.holders.leave(number_);
}

std::stop_token worker::stop() {
    has_stop_token_ = true;
    return stop_.get_token();
}

void worker::note(const std::string& text) {
    if (shared_.picture) shared_.picture->add(number_, "  " + text);
}

bool worker::is_holder_in_redis() const {
    std::vector<testing::redis_value> holders;
    const auto& setup = shared_.setup;
    if (!setup.permits.empty()) holders = shared_.raw.checked_command({"ZRANGE", setup.permits, "0", "-1"}).items;
    for (const auto& key : setup.locks)
        holders.push_back(shared_.raw.checked_command({"GET", key}));
    const auto is_ours = [this](const testing::redis_value& holder) {
        return std::ranges::any_of(tokens_, [&](const std::string& token) { return holder.text.starts_with(token); });
    };
    return std::ranges::any_of(holders, is_ours);
}

void worker::record_busy() {
    note("busy");
    // If one fault hides a grant and another its cleanup, that is left to the connection's next lock operation.
    if (fault_count_ > 1 && is_holder_in_redis()) shared_.in_doubt = true;
    // Without a fault, the server's state has not changed since it reported the lock as busy.
    const auto& setup = shared_.setup;
    if (setup.busy_only_if_held && fault_count_ == 0 && setup.is_free(shared_.raw, number_))
        shared_.holders.report(letter() + " is told that a free lock is busy");
}

void worker::gives_up() {
    note("gives up");
    if (!stop_.stop_requested()) shared_.holders.report(letter() + " never acquires the lock");
}

void worker::enter(const hold& claim, bool is_valid, clock::time_point valid_until) {
    if (!is_valid) return shared_.holders.report("an acquire returned an expired guard");
    note("HOLDS THE LOCK");
    valid_until_ = valid_until;
    // No other client can have acquired the lock since this grant.
    if (claim.how == mode::exclusive) shared_.holders.begin_acquire(number_);
    shared_.holders.enter(number_, claim);
}

void worker::check_release(release_result result) {
    const std::string outcome{tranca::to_string(result)};
    note("release: " + outcome);
    shared_.in_doubt = shared_.in_doubt || result == release_result::unknown;
    if (result != release_result::released && fault_count_ == 0 && !shared_.has_time_passed)
        shared_.holders.report("release() returned " + outcome + " for a valid lease");
}

void worker::on_time_passed() {
    if (virtual_now() >= valid_until_ && !shared_.setup.ignores_expiry) shared_.holders.leave(number_);
}

bool worker::can(action next) const {
    if (next == action::old_request) return late_request_.has_value();
    if (!is_alive()) return false;
    const bool is_sending = !has_begun_ || (gate_.has_request() && !late_reply_);
    const bool is_waiter = has_stop_token_ && !leaves_with_next_request_;
    switch (next) {
    case action::step: return is_sending || late_reply_ || virtual_now() >= wakes_at();
    case action::lost_reply:
    case action::lost_request:
    case action::late_reply: return is_sending;
    case action::late_request: return is_sending && !late_request_;
    case action::stop: return is_waiter && !stop_.stop_requested();
    default: return has_begun();
    }
}

void worker::perform(action next) {
    switch (next) {
    case action::old_request:
        draw(*late_request_, " ~ from the old connection");
        static_cast<void>(gate_.execute(*std::exchange(late_request_, std::nullopt)));
        return;
    case action::crash:
        note("CRASHES");
        has_crashed_ = true;
        return shared_.holders.leave(number_);
    case action::stop:
        note("(gets a stop request)");
        stop_.request_stop();
        break;
    default:
        if (const auto late = std::exchange(late_reply_, std::nullopt)) {
            note("(gets the reply)");
            gate_.reply(late->first, late->second);
        } else if (gate_.has_request()) {
            send_request(next);
        } else {  // the client starts or its timer fires, and its request is executed in the same step
            if (!std::exchange(has_begun_, true)) thread_.start([this] { run(shared_.setup.clients[number_]); });
            run_until_blocked();
            if (gate_.has_request()) send_request(next);
        }
    }
    run_until_blocked();
}

void worker::send_request(action next) {
    auto outgoing = gate_.take_request();
    ++request_count_;
    if (std::exchange(leaves_with_next_request_, false)) shared_.holders.leave(number_);
    for (const auto& owner : tokens_in(outgoing.bytes))
        if (tokens_.insert(owner).second) shared_.holders.begin_acquire(number_);
    if (next != action::step) ++fault_count_;
    const bool is_executed = next != action::lost_request && next != action::late_request;
    draw(outgoing, next == action::step ? "" : is_executed ? " ~ no reply" : " ~ disconnected before execution");
    const auto replies = is_executed ? gate_.execute(outgoing) : std::string{};
    if (next == action::step) return gate_.reply(outgoing, replies);
    if (next == action::late_reply) late_reply_.emplace(outgoing, replies);
    else gate_.close_connection(outgoing.connection);
    if (next == action::late_request) late_request_ = outgoing;
}

void worker::draw(const gate::client_request& outgoing, std::string_view remark) {
    if (shared_.picture) shared_.picture->add_request(number_, outgoing.bytes, remark);
}

void worker::run_until_blocked() {
    thread_.resume();
    gate_.read_from_client();
}

void worker::run_to_end() {
    has_begun_ = true;
    has_crashed_ = false;
    stop_.request_stop();
    for (const testing::deadline limit{60s}; is_alive();) {
        if (limit.expired()) GTEST_LOG_(FATAL) << "a client did not finish";
        if (!can(action::step)) run_until_blocked();
        if (is_asleep()) {
            advance_virtual_clock(30s);
            std::this_thread::sleep_for(20us);
        }
        if (can(action::step)) perform(action::step);
    }
}

}  // namespace tranca::interleave
