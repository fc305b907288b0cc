#include <tranca/managed/acquirable.hpp>

#include <new>

#include <tranca/managed/detail/runtime/inspect.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>
#include <tranca/managed/detail/runtime/thread_leases.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

guard reenter(const detail::lock_context& lock) try {
    return detail::internals::make_guard(lock.client().leases_by_thread().reenter(lock));
} catch (const lease_lost& failure) {
    throw lease_lost(lock.wrap_error("acquire", failure).text());
}

}  // namespace

acquirable::acquirable(std::shared_ptr<const detail::lock> impl) noexcept
    : impl_(std::move(impl)), event_scope_(impl_->context().client().event_scope()) {
    static_cast<void>(&detail::os::is_loading_thread_watched<acquirable>);
    detail::os::watch_for_exit();
}

// When main() returns, static locks are destroyed while other threads may still be using them. In that case a
// reference to the shared state is leaked on purpose, to keep it valid for those threads.
acquirable::~acquirable() {
    using shared = std::shared_ptr<const detail::lock>;
    alignas(shared) std::array<std::byte, sizeof(shared)> leaked;
    if (detail::os::may_be_destroyed_by_exit(this)) new (leaked.data()) shared{impl_};
}

guard acquirable::acquire(std::stop_token stop) const {
    const auto primitive = impl_;  // *this may be destroyed during the wait.
    const auto& lock = primitive->context();
    auto held = try_acquire_until(clock::time_point::max(), std::move(stop));
    if (held.empty()) throw error(errc::stopped, "cannot acquire \"" + lock.name().printable() + "\"");
    return held;
}

guard acquirable::try_acquire() const { return try_acquire_until(clock::time_point::min()); }

guard acquirable::try_acquire_until(clock::time_point deadline, std::stop_token stop) const {
    const auto primitive = impl_;  // *this may be destroyed during the wait.
    if (primitive->context().is_recursive)
        if (auto held = reenter(primitive->context()); !held.empty()) return held;
    detail::blocking_context this_thread{std::move(stop), primitive->context().client().closing()};
    return detail::acquire(this_thread, *primitive, deadline).get();
}

lock_state acquirable::inspect() const { return read_state(impl_->context()); }

const key& acquirable::main_key() const noexcept { return impl_->context().name(); }

}  // namespace tranca::inline TRANCA_ABI::managed
