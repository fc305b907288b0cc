// Clients increment one counter in Redis with GET and SET under one lock, and the final value is checked. All locks
// write and release in one round trip with commit(), and px_lock also reads in the acquire with reading().

#include "managed/with_managed.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

bool add_updates(const std::string& name, int clients, deployment servers, std::int64_t operations) {
    const workload spec{
        .kind = pattern::updates, .threads = clients, .clients = clients, .servers = servers, .operations = operations};
    return add_with_peers(name, spec, {raw_hiredis<wake_list_lock>(), tranca_mutex(), tranca_px_lock()});
}

const bool read_modify_write = add_updates("read_modify_write_1", 1, deployment::single, 1000) &&
                               add_updates("read_modify_write_16", 16, deployment::single, 1600) &&
                               add_updates("rtt_1ms_read_modify_write_1", 1, deployment::rtt_1ms, 60) &&
                               add_updates("rtt_1ms_read_modify_write_16", 16, deployment::rtt_1ms, 320);

}  // namespace
}  // namespace tranca::bench
