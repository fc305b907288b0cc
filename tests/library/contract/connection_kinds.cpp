// The kinds of connection that need nothing but hiredis, each set up as an application would.
#include "library/fixtures/connection_fixture.hpp"

namespace tranca::testing {
namespace {

static_assert(__cplusplus == 201703L, "this suite shows that the library works as C++17");

std::shared_ptr<context_pool> filled_pool(const address& server, milliseconds timeout) {
    return std::make_shared<context_pool>([=] { return log_in(server, timeout); }, contract_pool_size);
}

connection_options contract_options(milliseconds timeout) {
    connection_options options;
    options.password = contract_password;
    options.database = std::stoi(contract_database);
    options.connect_timeout = timeout;
    options.command_timeout = timeout;
    return options;
}

std::shared_ptr<connection> owned(const address& server, milliseconds timeout) {
    auto options = contract_options(timeout);
    options.host = server.host;
    options.port = server.port;
    return std::make_shared<connection>(options);
}

std::shared_ptr<connection> through_sentinel(const address& seed, milliseconds timeout) {
    auto options = contract_options(timeout);
    options.sentinels = {{seed.host, seed.port}};
    options.master_name = "main";
    return std::make_shared<connection>(options);
}

std::shared_ptr<connection> through_cluster(const address& seed, milliseconds timeout) {
    auto options = contract_options(timeout);
    options.cluster = {{seed.host, seed.port}};
    options.database = 0;
    return std::make_shared<connection>(options);
}

std::string bulk_string(const std::string& text) { return '$' + std::to_string(text.size()) + "\r\n" + text + "\r\n"; }

responder announce_master(const address& server) {
    const auto master = "*2\r\n" + bulk_string(server.host) + bulk_string(std::to_string(server.port));
    return [master](const seen_command& command) {
        return fake_reply{command.text() == "SENTINEL GET-MASTER-ADDR-BY-NAME main" ? master : "*0\r\n"};
    };
}

// The owner of all slots is an ordinary server, which can be demoted, and whose scripts need no hash tags.
responder announce_slots(const address& server) {
    const auto owner = "*2\r\n" + bulk_string(server.host) + ":" + std::to_string(server.port) + "\r\n";
    const auto slots = "*1\r\n*3\r\n:0\r\n:16383\r\n" + owner;
    return [slots](const seen_command& command) {
        return fake_reply{command.text() == "CLUSTER SLOTS" ? slots : "+OK\r\n"};
    };
}

std::shared_ptr<connection> factory(const address& server, milliseconds timeout) {
    return std::make_shared<connection>([=] { return log_in(server, timeout); });
}

std::shared_ptr<connection> borrowed(const address& server, milliseconds timeout) {
    const std::shared_ptr<redisContext> context{log_in(server, timeout), ::redisFree};
    const context_adapter lent{*context};
    return {new connection{lent}, borrowing_deleter{context, lent}};
}

std::shared_ptr<connection> pool(const address& server, milliseconds timeout) {
    return connection_on(filled_pool(server, timeout), [](context_pool& contexts) { return contexts.adapter(); });
}

// A typical wrapper class, which detects a broken context only by using it, reconnects for the next command, and has a
// single type of exception.
class application_client {
public:
    application_client(const address& server, milliseconds timeout)
        : contexts_([=] { return log_in(server, timeout); }, 1), timeout_(timeout) {}

    reply run(const detail::command_words& command) {
        const auto give_back = [this](redisContext* used) { contexts_.give_back(used); };
        const std::shared_ptr<redisContext> context{contexts_.take(), give_back};
        if (context->err != 0) throw std::runtime_error{context->errstr};
        try {
            auto result = hiredis::round_trip(*context, {command}, timeout_).front();
            // Before Redis 7, the error of a script has the code in the middle.
            const bool is_replica = result.is_error() && result.text().find("READONLY") != std::string::npos;
            if (is_replica) hiredis::invalidate(*context);
            return result;
        } catch (const error& failure) {
            throw std::runtime_error{failure.text()};
        }
    }

private:
    context_pool contexts_;
    milliseconds timeout_;
};

std::shared_ptr<connection> function(const address& server, milliseconds timeout) {
    return connection_on(std::make_shared<application_client>(server, timeout), [](application_client& client) {
        const auto run = [&client](const auto& command, std::string_view) { return client.run(command); };
        return function_adapter(run, delivery::at_most_once, thread_safety::thread_safe);
    });
}

}  // namespace

std::vector<connection_kind> connection_kinds() {
    constexpr bool contexts = true, forwards = false, reconnects = true, stays_broken = false;
    return {{"owned", owned, contexts, reconnects},
            {"sentinel", through_sentinel, contexts, reconnects, announce_master},
            {"cluster", through_cluster, contexts, reconnects, announce_slots, "0"},
            {"factory", factory, contexts, reconnects},
            {"borrowed", borrowed, contexts, stays_broken},
            {"pool", pool, contexts, reconnects},
            {"function", function, forwards, reconnects}};
}

}  // namespace tranca::testing
