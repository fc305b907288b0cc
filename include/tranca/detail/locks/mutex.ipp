#include <tranca/mutex.hpp>

#include <fmt/format.h>

#include <tranca/detail/protocol/mutex_protocol.hpp>
#include <tranca/detail/runtime/lock.hpp>
#include <tranca/semaphore.hpp>

namespace tranca {

namespace {

using namespace detail;

std::shared_ptr<const lock> make(const client& redis, std::string_view name, const mutex_options& options) {
    if (options.fairness == fairness::on) {
        const semaphore_options same{options.prefix,       options.lease,    true,         fairness::on,
                                     options.waiter_lease, options.replicas, options.label};
        return semaphore{redis, name, 1, same}.impl();
    }
    const lease_times rules{options.lease};
    const auto commands = std::make_shared<mutex_protocol>(main_key_for(options.prefix, name), rules.ttl(),
                                                           checked_label(options.label), options.fencing);
    return std::make_shared<remote_lock>(
        lock_context{{redis.pool()}, commands, rules, options.replicas, sharing::queue_and_pass_on},
        fmt::format("mutex|{}|{}", options.fencing == fencing::on, options.label));
}

}  // namespace

mutex::mutex(const client& redis, std::string_view name, const mutex_options& options)
    : acquirable(make(redis, name, options)) {}

lock_state mutex::inspect() const { return read_state(impl()->context().pool(), main_key().bytes()); }

bool mutex::force_release() const {
    const auto found = inspect();
    bool was_held = false;
    for (const auto& holder : found.holders)
        was_held = release_holder(impl()->context().pool(), found, holder) || was_held;
    return was_held;
}

bool fenced_write(const client& redis, std::string_view resource, std::uint64_t fence, std::string_view value) {
    const key name{std::string{resource}};
    return run_command(*redis.pool(), scripts::fenced_write.call({name.bytes()}, fence, value)).integer() == 1;
}

fenced_value fenced_read(const client& redis, std::string_view resource, std::uint64_t fence) {
    const key name{std::string{resource}};
    const auto received = run_command(*redis.pool(), scripts::fenced_read.call({name.bytes()}, fence));
    if (received.what() == reply_view::kind::integer) return {.refused = true};
    if (received.size() == 0) return {};
    return {.value = std::string{received[0].text()}};
}

}  // namespace tranca
