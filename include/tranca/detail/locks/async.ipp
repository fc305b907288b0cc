#include <tranca/async.hpp>

#include <tranca/detail/runtime/io_loop.hpp>
#include <tranca/detail/runtime/lock.hpp>

namespace tranca::inline v1::async {

namespace {

// One acquisition.
struct operation final : detail::callback, detail::release_listener, std::enable_shared_from_this<operation> {
    operation(std::shared_ptr<const detail::lock> lock, executor event_loop, completion on_end)
        : primitive(std::move(lock)), where(std::move(event_loop)), done(std::move(on_end)) {}

    // Made only now, so that a wait needs less memory. Without it the caller would wait for ever, so it tries again.
    [[nodiscard]] std::function<void()> make_report() {
        for (int attempts_left = 1'000;; --attempts_left) {
            try {
                return [self = shared_from_this()] { self->done(self->failure, std::move(self->held)); };
            } catch (const std::bad_alloc&) {
                if (attempts_left == 0) throw;
                std::this_thread::sleep_for(milliseconds{1});
            }
        }
    }

    void run() noexcept override try { where(make_report()); } catch (const std::exception&) {
        // The event loop is gone: the guard releases.
    }

    // The executor is the user's code, which must not run on the I/O thread.
    [[nodiscard]] detail::callback_queue& callbacks() const { return primitive->context().client().io().callbacks(); }
    void on_release(release_result) noexcept override { callbacks().post(shared_from_this()); }

    std::shared_ptr<const detail::lock> primitive;
    executor where;
    completion done;
    std::exception_ptr failure{};
    guard held{};
};

// Reports the result of a release.
struct release_report final : detail::callback, detail::release_listener, std::enable_shared_from_this<release_report> {
    release_report(detail::io_loop& loop, executor event_loop, std::function<void(release_result)> on_end)
        : io(loop), where(std::move(event_loop)), done(std::move(on_end)) {}

    void on_release(release_result outcome) noexcept override {
        result = outcome;
        if (io.is_this_thread()) io.callbacks().post(shared_from_this());
        else run();
    }

    void run() noexcept override try {
        std::exchange(where, nullptr)(std::bind_front(std::move(done), result));
    } catch (const std::exception&) {
        // The event loop is gone.
    }

    detail::io_loop& io;
    executor where;
    std::function<void(release_result)> done;
    release_result result = release_result::expired;
};

// A lock that was granted together with a stop request is released before the completion runs.
void finish(detail::async_context& requester, std::shared_ptr<operation>&& ended, tranca::guard&& held) noexcept {
    requester.ignore_stop();
    if (!held.empty() && requester.is_cancelled()) return detail::lease_of(held)->release_in_background(ended);
    ended->held = guard{std::move(held)};
    auto& callbacks = ended->callbacks();
    callbacks.post(std::move(ended));
}

void finish_without_guard(detail::async_context& requester, std::shared_ptr<operation>&& ended) noexcept {
    finish(requester, std::move(ended), {});
}

// The frame lives for the whole wait. Local variables and temporaries would make it larger.
detail::detached acquire_and_report(std::shared_ptr<detail::async_context> requester,
                                    std::shared_ptr<operation> running, clock::time_point deadline) {
    try {
        finish(*requester, std::move(running), co_await detail::acquire(*requester, *running->primitive, deadline));
        co_return;
    } catch (const std::exception&) {
        running->failure = std::current_exception();
    }
    finish_without_guard(*requester, std::move(running));
}

}  // namespace

guard& guard::operator=(guard&& other) noexcept {
    if (this == &other) return *this;
    release();
    tranca::guard::operator=(std::move(other));
    return *this;
}

void guard::release(executor where, std::function<void(release_result)> done) {
    tranca::guard& self = *this;
    if (empty()) return where(std::bind_front(std::move(done), release_result::not_held));
    const auto& held = detail::lease_of(self);
    auto& io = held->context().client().io();
    io.callbacks().start();
    const auto report = std::make_shared<release_report>(io, std::move(where), std::move(done));
    const auto [must_end_lease, result] = detail::internals::drop_share(self);
    if (must_end_lease) held->release_in_background(report);
    else report->on_release(result);
}

void acquire(const acquirable& primitive, milliseconds wait, executor where, completion done, std::stop_token stop) {
    const auto& lock = detail::lock_of(primitive)->context();
    if (lock.is_recursive)
        detail::refuse_argument("\"{}\" is a recursive_mutex, which needs a thread", lock.name().printable());
    const auto deadline = wait > milliseconds::zero() ? detail::deadline_after(wait) : clock::time_point::min();
    const auto& client = lock.client();
    const auto requester = std::make_shared<detail::async_context>(client, std::move(stop), client.closing());
    client.io().callbacks().start();
    auto running = std::make_shared<operation>(detail::lock_of(primitive), std::move(where), std::move(done));
    requester->listen_for_stop();
    requester->start_when_uncongested(acquire_and_report(requester, std::move(running), deadline));
}

struct event_queue::state {
    std::mutex mutex;
    std::vector<std::function<void()>> waiting;
    bool is_open = true;
    detail::interrupt ready;
};

event_queue::event_queue() : state_(std::make_shared<state>()) {
    if (state_->ready.descriptor() < 0) throw error(errc::no_resources, "no descriptor is left for an event_queue");
}

event_queue::~event_queue() {
    std::vector<std::function<void()>> dropped;  // destroyed after the unlock, since their guards release
    const std::lock_guard lock{state_->mutex};
    state_->is_open = false;
    dropped.swap(state_->waiting);
}

int event_queue::descriptor() const noexcept { return state_->ready.descriptor(); }

std::size_t event_queue::run() {
    std::vector<std::function<void()>> completions;
    {
        const std::lock_guard lock{state_->mutex};
        completions.reserve(state_->waiting.size());  // the next batch is often as large
        state_->ready.clear();
        completions.swap(state_->waiting);
    }
    for (auto next = completions.begin(); next != completions.end();) {
        try {
            (*next++)();
        } catch (...) {  // the others wait for the next call
            const std::lock_guard lock{state_->mutex};
            state_->waiting.insert(state_->waiting.begin(), std::move_iterator{next},
                                   std::move_iterator{completions.end()});
            state_->ready.raise();
            throw;
        }
    }
    return completions.size();
}

executor event_queue::executor() const {
    return [to = state_](std::function<void()> work) {
        const std::lock_guard lock{to->mutex};
        if (!to->is_open) return;
        to->waiting.push_back(std::move(work));
        to->ready.raise();
    };
}

}  // namespace tranca::inline v1::async
