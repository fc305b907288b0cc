#pragma once

#include <atomic>
#include <memory>

#include <tranca/detail/system/host.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A default-constructed T for each process. A forked child neither uses nor destroys the T that it inherits, whose
/// mutex may be locked and whose sockets belong to the parent.
template <class T>
class process_local {
public:
    process_local() = default;
    process_local(const process_local&) = delete;
    process_local& operator=(const process_local&) = delete;

    ~process_local() {
        if (current_.load()->process == os::cached_process_id()) delete current_.load();
        else leak(current_);
    }

    [[nodiscard]] T& get() {
        node* inherited = current_;
        if (inherited->process == os::cached_process_id()) return inherited->value;
        auto own = std::make_unique<node>();
        const bool is_first_thread = current_.compare_exchange_strong(inherited, own.get());
        if (!is_first_thread) return current_.load()->value;
        leak(inherited);
        return own.release()->value;
    }

private:
    struct node {
        const int process = os::cached_process_id();
        node* next_leaked = nullptr;
        T value;
    };

    // Keeps the abandoned node reachable from a static list, so that leak detectors do not report it.
    static void leak(node* inherited) noexcept {
        static std::atomic<node*> leaked{nullptr};
        inherited->next_leaked = leaked.exchange(inherited);
    }

    std::atomic<node*> current_{new node};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
