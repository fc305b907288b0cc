#include "interleave/worker.hpp"

#include <poll.h>

namespace tranca::interleave {

namespace {

const char* name_of(release_result result) {
    switch (result) {
    case release_result::released: return "released";
    case release_result::expired: return "expired";
    case release_result::taken: return "taken";
    default: return "unknown";
    }
}

}  // namespace

worker::worker(shared_state& all, std::size_t number, const std::string& url)
    : all_(all), number_(number), redis_(url) {
    for (unsigned check = 0; check < 64;
         ++check)  // of rights: asked once in a client's life, and no part of a schedule
        redis_.pool()->set_rights_checked(check, redis_.where());
}

// Each schedule begins with a single connection, which knows the server's number for it, or that it may not ask.
void worker::take_connection() {
    auto& pool = *redis_.pool();
    auto only = pool.borrow();
    pool.drop_idle();
    if (all_.what.cannot_kill) {
        only->id() = connection::identity{};
        return;
    }
    if (only->id()) return;
    const auto received = only->command(request{"CLIENT", "INFO"});
    const auto field = [&](std::string_view name) {
        const auto rest = received.text().substr(received.text().find(name) + name.size());
        return std::string{rest.substr(0, rest.find(' '))};
    };
    only->id() = {std::stoll(field("id=")), field(" addr=")};
}

void worker::start(const body& what) {
    take_connection();
    stop_ = std::stop_source{};
    tokens_.clear();
    has_begun_ = has_reply_ = leaves_with_next_request_ = has_lost_reply_ = has_lost_lease_ = is_over_ = has_crashed_ =
        false;
    thread.start([this, &what] { run(what); });
}

void worker::run(const body& what) {
    try {
        what(*this);
    } catch (const error& failure) {
        note(std::string{"error: "} + failure.what());
        all_.in_doubt = all_.in_doubt || failure.in_doubt();
        if (!has_lost_reply_ && !thread.is_aborted())
            all_.holders.report(std::string{"an error without a cause: "} + failure.what());
    } catch (const std::exception& failure) {
        all_.holders.report(std::string{"an exception: "} + failure.what());
    }
    all_.holders.leave(number_);
}

std::chrono::system_clock::time_point worker::wall_time() {
    return std::chrono::system_clock::time_point{std::chrono::seconds{100'000 + ++all_.clock_reads}};
}

void worker::note(const std::string& text) {
    if (all_.picture && !thread.is_aborted()) all_.picture->add(number_, "  " + text);
}

void worker::is_refused() {
    note("busy");
    if (thread.is_aborted() || !all_.what.refuses_only_if_held) return;
    // The server has done nothing since it refused.
    if (all_.what.is_free(all_.raw, number_, false)) all_.holders.report(letter() + " is refused while it is free");
}

// If its last request was lost, its release is repeated in the background. The explorer treats that one as lost, too.
void worker::gives_up() {
    note("gives up");
    all_.in_doubt = all_.in_doubt || has_lost_reply_;
}

void worker::holds(const hold& what) {
    const bool is_valid = !is_over_ || all_.what.ignores_its_end;
    note(is_valid ? "HOLDS IT" : "got it too late");
    if (is_valid) all_.holders.enter(number_, what);
}

void worker::holds_until_next_request(const hold& what) {
    holds(what);
    leaves_with_next_request_ = true;
}

void worker::holds_and_releases(guard& held, hold what) {
    what.fence = held.fence();
    what.permits.assign(held.permits().begin(), held.permits().end());
    if (!held && !thread.is_aborted()) all_.holders.report("a guard is returned that holds nothing any more");
    holds_until_next_request(what);
    const auto result = held.release();
    if (thread.is_aborted()) return;
    note(std::string{"release: "} + name_of(result));
    all_.in_doubt = all_.in_doubt || result == release_result::unknown;
    const bool should_be_there = !has_lost_lease_ && !has_lost_reply_ && all_.what.checks_releases;
    if (should_be_there && result != release_result::released)
        all_.holders.report(std::string{"a release says "} + name_of(result) + " of a lease that nothing ended");
}

void worker::before_step() {
    has_begun_ = true;
    if (std::exchange(leaves_with_next_request_, false)) all_.holders.leave(number_);
    if (!is_sending()) return;
    const auto tokens = tokens_in(thread.bytes());
    if (!tokens.empty()) {
        is_over_ = false;  // what is granted from now on is counted from now on
        if (!has_lost_reply_) all_.holders.begin_acquire(number_);  // else it may have been granted long ago
    }
    tokens_.insert(tokens.begin(), tokens.end());
}

void worker::on_lease_end(const std::string& owner) {
    if (!tokens_.contains(owner)) return;
    is_over_ = has_lost_lease_ = true;
    if (!all_.what.ignores_its_end) all_.holders.leave(number_);
}

void worker::crash() {
    has_crashed_ = true;
    all_.holders.leave(number_);
}

void worker::look_for_reply() {
    if (!has_slept()) return;
    pollfd one{thread.connection().descriptor(), POLLIN, 0};
    has_reply_ = thread.connection().has_bytes() || ::poll(&one, 1, 0) > 0;
}

}  // namespace tranca::interleave
