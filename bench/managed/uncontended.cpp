// Measures the base cost of each primitive, with one thread that acquires and releases an uncontended lock.

#include <tranca/managed/multi_mutex.hpp>
#include <tranca/managed/shared_mutex.hpp>

#include "managed/with_managed.hpp"
#include "suite/lock_workloads.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// The baseline of multi_mutex: two locks, always taken in the same order.
class two_locks final : public lock {
public:
    two_locks(raw_connection& redis, const std::string& name, const client_settings& settings)
        : first_(redis, name + "a", settings), second_(redis, name + "b", settings) {}

    void acquire() override {
        first_.acquire();
        second_.acquire();
    }

    bool release() override {
        const bool second_was_held = second_.release();
        return first_.release() && second_was_held;
    }

private:
    set_nx_lock first_;
    set_nx_lock second_;
};

// A mutex whose client holds another lock throughout. A client that has a lease to renew sends all requests through its
// I/O thread, which makes them slower.
class nested_lock final : public lock {
public:
    nested_lock(std::unique_ptr<lock> outer, std::unique_ptr<lock> inner)
        : outer_(std::move(outer)), inner_(std::move(inner)) {
        outer_->acquire();
    }
    ~nested_lock() override { outer_->release(); }

    void acquire() override { inner_->acquire(); }
    bool release() override { return inner_->release(); }

private:
    std::unique_ptr<lock> outer_;
    std::unique_ptr<lock> inner_;
};

lock_factory make_nesting_client(const client_settings& settings) {
    return [make_lock = tranca_mutex().make_client(settings)](const std::string& name) {
        return std::make_unique<nested_lock>(make_lock(name + "outer"), make_lock(name));
    };
}

acquirable make_multi_mutex(const client& redis, const std::string& name, const client_settings& settings) {
    return multi_mutex{redis, {name + "a", name + "b"}, {.ttl = settings.lease}};
}

acquirable make_writer(const client& redis, const std::string& name, const client_settings& settings) {
    return shared_mutex{redis, name, {.ttl = settings.lease}};
}

acquirable make_reader(const client& redis, const std::string& name, const client_settings& settings) {
    return shared_mutex{redis, name, {.ttl = settings.lease}}.shared();
}

// These locks share the baseline of the mutex, and therefore its workload.
const bool uncontended_mutex =
    add("uncontended_mutex", lock_workloads().at("uncontended_mutex"),
        {tranca_mutex(fencing::off), library{"tranca_nested", make_nesting_client},
         with_tranca("tranca_writer", make_writer), with_tranca("tranca_reader", make_reader)});

const bool other_primitives =
    add("uncontended_semaphore", {.limit = 5}, {raw_hiredis<script_semaphore>(), tranca_semaphore()}) &&
    add("uncontended_multi_mutex", {}, {raw_hiredis<two_locks>(), with_tranca("tranca", make_multi_mutex)});

}  // namespace
}  // namespace tranca::bench
