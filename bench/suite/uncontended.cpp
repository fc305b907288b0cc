// Measures the base cost of each primitive, with one thread that acquires and releases an uncontended lock.

#include <tranca/multi_mutex.hpp>
#include <tranca/shared_mutex.hpp>

#include "support/suite.hpp"
#include "support/with_client.hpp"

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

acquirable make_multi_mutex(const client& redis, const std::string& name, const client_settings& settings) {
    return multi_mutex{redis, {name + "a", name + "b"}, {.lease = {.ttl = settings.lease}}};
}

acquirable make_writer(const client& redis, const std::string& name, const client_settings& settings) {
    return shared_mutex{redis, name, {.lease = {.ttl = settings.lease}}};
}

acquirable make_reader(const client& redis, const std::string& name, const client_settings& settings) {
    return shared_mutex{redis, name, {.lease = {.ttl = settings.lease}}}.shared();
}

const bool uncontended =
    add_with_peers("uncontended_mutex", {}, {raw_hiredis<set_nx_lock>(), tranca_mutex(), tranca_mutex(fencing::off)}) &&
    add("uncontended_semaphore", {.limit = 5}, {raw_hiredis<script_semaphore>(), tranca_semaphore()}) &&
    add("uncontended_multi_mutex", {}, {raw_hiredis<two_locks>(), with_tranca("tranca", make_multi_mutex)}) &&
    // The baseline is a plain mutex, so the ratio shows the overhead of a read-write lock.
    add("uncontended_shared_mutex", {},
        {raw_hiredis<set_nx_lock>(), with_tranca("tranca", make_writer), with_tranca("tranca_reader", make_reader)});

}  // namespace
}  // namespace tranca::bench
