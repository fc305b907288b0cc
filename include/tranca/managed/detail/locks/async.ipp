#include <tranca/managed/async.hpp>

#include <list>

#include <tranca/managed/detail/runtime/io_loop.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>

namespace tranca::inline TRANCA_ABI::managed::async {

namespace {

struct operation_result {
    std::exception_ptr failure{};
    guard held{};
    release_result released = release_result::not_held;
};

// The completion of an acquire or a release. All its memory is allocated up front, so that it cannot get lost.
class pending_completion final : public detail::callback,
                                 public detail::release_listener,
                                 public std::enable_shared_from_this<pending_completion> {
public:
    // If `is_counted` is set, the client's destructor waits for this completion.
    pending_completion(const detail::client_state& client, bool is_counted, executor where,
                       std::invocable<operation_result&> auto done)
        : io_(client.io().shared_from_this()), where_(std::move(where)), is_counted_(is_counted) {
        work_ = [result = result_, done = std::move(done)] { done(*result); };
        io_->callbacks().start();
        if (is_counted_) ++io_->pending_completions;
    }
    ~pending_completion() override { uncount(); }

    [[nodiscard]] operation_result& result() noexcept { return *result_; }

    // The executor is the application's code, which must not run on the I/O thread.
    void post() noexcept { io_->callbacks().post(shared_from_this()); }

    void on_release(release_result outcome) noexcept override {
        result_->released = outcome;
        post();
    }

private:
    // Gives up everything that belongs to the application, because the I/O thread may be the last owner of this object.
    void run() noexcept override {
        if (is_counted_) ++io_->running_completions;
        result_.reset();
        try {
            const auto where = std::exchange(where_, nullptr);
            where(std::exchange(work_, nullptr));
        } catch (...) {
            io_->report_exception();
        }
        if (is_counted_) --io_->running_completions;
        uncount();
    }

    void uncount() noexcept {
        if (std::exchange(is_counted_, false)) --io_->pending_completions;
    }

    std::shared_ptr<detail::io_loop> io_;
    std::shared_ptr<operation_result> result_ = std::make_shared<operation_result>();
    executor where_;
    std::function<void()> work_;
    bool is_counted_;
};

detail::detached acquire_and_complete(std::shared_ptr<detail::async_context> requester,
                                      std::shared_ptr<const detail::lock> primitive, clock::time_point deadline,
                                      std::shared_ptr<pending_completion> pending) {
    tranca::managed::guard held;
    try {
        held = co_await detail::acquire(*requester, *primitive, deadline);
    } catch (...) {
        pending->result().failure = std::current_exception();
    }
    requester->ignore_stop();
    if (!held.empty() && requester->is_canceled()) {
        const auto unwanted = detail::internals::take_lease(std::move(held));
        unwanted->release_in_background(pending);  // This posts the completion afterward.
    } else {
        pending->result().held = guard{std::move(held)};
        pending->post();
    }
}

}  // namespace

guard& guard::operator=(guard&& other) noexcept {
    if (this == &other) return *this;
    release();
    tranca::managed::guard::operator=(std::move(other));
    return *this;
}

void guard::release(executor where, std::function<void(release_result)> done) {
    tranca::managed::guard& self = *this;
    if (empty()) return where(std::bind_front(std::move(done), release_result::not_held));
    const auto held = detail::lease_of(self);
    // A closing client does not wait for retries, because each failed one might start another.
    const bool is_counted = !held->is_released() || !held->context().client().closing().stop_requested();
    const auto report = std::make_shared<pending_completion>(
        held->context().client(), is_counted, std::move(where),
        [done = std::move(done)](operation_result& result) { done(result.released); });
    const auto [must_end_lease, result] = detail::internals::drop_share(self);
    if (must_end_lease) held->release_in_background(report);
    else report->on_release(result);
}

void acquire(const acquirable& primitive, timespan wait, executor where, completion done, std::stop_token stop) {
    const auto& lock = detail::lock_of(primitive)->context();
    if (lock.is_recursive)
        detail::reject_argument(
            "\"{}\" is a recursive_mutex, which belongs to a thread and cannot be acquired asynchronously",
            lock.name().printable());
    const auto deadline = wait > milliseconds::zero() ? detail::deadline_after(wait) : clock::time_point::min();
    const auto& client = lock.client();
    const auto requester = std::make_shared<detail::async_context>(client, std::move(stop), client.closing());
    // A closing client does not wait for new acquisitions, because each failed one might start another.
    auto pending = std::make_shared<pending_completion>(
        client, !client.closing().stop_requested(), std::move(where),
        [done = std::move(done)](operation_result& result) { done(result.failure, std::move(result.held)); });
    requester->listen_for_stop();
    requester->start_when_uncongested(
        acquire_and_complete(requester, detail::lock_of(primitive), deadline, std::move(pending)));
}

struct event_queue::state {
    [[nodiscard]] std::function<void()> take_first() {
        const std::lock_guard lock{mutex};
        if (waiting.empty()) return nullptr;
        auto work = std::move(waiting.front());
        waiting.pop_front();
        if (waiting.empty()) ready.clear();
        return work;
    }

    std::mutex mutex;
    std::list<std::function<void()>> waiting;
    bool is_open = true;
    detail::interrupt ready;
};

event_queue::event_queue() : state_(std::make_shared<state>()) {
    if (state_->ready.descriptor() < 0)
        throw error(errc::no_resources, "no file descriptor is available for an event_queue");
}

event_queue::~event_queue() {
    std::list<std::function<void()>> dropped;  // Destroyed after the unlock, because their guards release locks.
    const std::lock_guard lock{state_->mutex};
    state_->is_open = false;
    dropped.swap(state_->waiting);
}

int event_queue::descriptor() const noexcept { return state_->ready.descriptor(); }

std::size_t event_queue::run() {
    std::unique_lock lock{state_->mutex};
    const auto waiting = state_->waiting.size();  // Later completions are left for the next call.
    lock.unlock();
    const auto queue = state_;  // A completion may destroy *this.
    std::size_t count = 0;
    for (; count < waiting; ++count) {
        const auto work = queue->take_first();
        if (!work) break;  // A completion has called run().
        work();
    }
    return count;
}

executor event_queue::executor() const {
    return [to = state_](std::function<void()> work) {
        const std::lock_guard lock{to->mutex};
        if (!to->is_open) return;
        to->waiting.push_back(std::move(work));
        to->ready.raise();
    };
}

}  // namespace tranca::inline TRANCA_ABI::managed::async
