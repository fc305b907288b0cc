// Runs the contract suite of tests/library/contract on redis-plus-plus.
#include <tranca/adapters/redis_plus_plus.hpp>

#include "library/fixtures/connection_fixture.hpp"

namespace tranca::testing {

std::vector<connection_kind> connection_kinds() {
    const auto connect = [](const address& server, milliseconds timeout) {
        sw::redis::ConnectionOptions options;
        options.host = server.host;
        options.port = server.port;
        options.password = contract_password;
        options.db = std::stoi(contract_database);
        options.connect_timeout = options.socket_timeout = timeout;
        const auto client = std::make_shared<sw::redis::Redis>(options, sw::redis::ConnectionPoolOptions{.size = 8});
        return connection_on(client, redis_plus_plus_adapter<sw::redis::Redis>);
    };
    return {{.name = "redis_plus_plus", .connect = connect, .has_contexts = false, .can_reconnect = true}};
}

}  // namespace tranca::testing
