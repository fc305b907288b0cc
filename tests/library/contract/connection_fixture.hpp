// The fixture of the contract suite, which runs each test on every kind of connection.
//
// The server has a password and the tests use database 3, because a connection that forgets either one looks correct
// without them. The suite is C++17, and tests/redis_plus_plus compiles it again with its own connection_kinds().
#pragma once

#include "library/library_fixture.hpp"

namespace tranca::testing {

inline constexpr const char* contract_password = "s3cret";
inline constexpr const char* contract_database = "3";
inline constexpr int contract_pool_size = 8;

struct connection_kind {
    const char* name;
    /// The result also keeps the application's context, pool or client alive.
    std::shared_ptr<connection> (*connect)(const address& server, milliseconds timeout);
    bool has_contexts;  // Otherwise, it forwards to a function.
    bool can_reconnect;
    /// If this is set, connect() gets the address of a fake sentinel or Cluster node, which names the server this way.
    responder (*announce)(const address& server) = nullptr;
    const char* database = contract_database;

    [[nodiscard]] bool discovers() const { return announce != nullptr; }
};

inline void PrintTo(const connection_kind& kind, std::ostream* out) { *out << kind.name; }

[[nodiscard]] std::vector<connection_kind> connection_kinds();

[[nodiscard]] inline std::vector<connection_kind> connection_kinds_with(bool connection_kind::*property) {
    std::vector<connection_kind> kinds;
    for (const auto& each : connection_kinds())
        if (each.*property) kinds.push_back(each);
    return kinds;
}

/// Opens a context as an application would, but honors the virtual clock, unlike redisCommand().
[[nodiscard]] inline redisContext* log_in(const address& server, milliseconds timeout) {
    auto context = plain_context(server);
    if (context->err != 0) return context.release();
    ::redisSetTimeout(context.get(), os::to_timeval(timeout));
    const std::vector<detail::command_words> handshake{{"AUTH", contract_password}, {"SELECT", contract_database}};
    static_cast<void>(thrown_by([&] { return hiredis::round_trip(*context, handshake, timeout); }));  // Sets `err`.
    return context.release();
}

/// Returns a connection to `argument(resource)` that keeps `resource` alive.
template <class Resource, class Argument>
[[nodiscard]] std::shared_ptr<connection> connection_on(std::shared_ptr<Resource> resource, Argument argument) {
    return {new connection{argument(*resource)}, [resource](connection* done) { delete done; }};
}

/// The deleter of a connection on a borrowed context, through which a test finds the adapter.
struct borrowing_deleter {
    void operator()(connection* done) const { delete done; }

    std::shared_ptr<redisContext> context;
    context_adapter lent;
};

class connection_setup {
protected:
    explicit connection_setup(const connection_kind& under_test) : kind(under_test) {}

    static constexpr milliseconds timeout{1'000};

    /// Runs a command in the suite's database, on a new connection of its own.
    redis_value inspect(redis_server& where, const command_args& command) const {
        auto raw = where.raw();
        raw.checked_command({"SELECT", kind.database});
        return raw.checked_command(command);
    }
    redis_value inspect(const command_args& command) { return inspect(server, command); }

    [[nodiscard]] bool is_locked(const acquirable& primitive) { return inspect({"EXISTS", primitive.main_key()}) == 1; }

    [[nodiscard]] std::shared_ptr<connection> connect_directly() {
        return kind.connect(direct_address, generous_timeout);
    }

    /// Returns the address from which this kind of connection reaches `target`.
    [[nodiscard]] address address_for(const address& target) {
        if (!kind.discovers()) return target;
        return seeds.emplace_back(kind.announce(target)).where();
    }

    const connection_kind kind;
    redis_server server{{fast_replication(), contract_password}};
    tcp_proxy proxy{server.tcp()};
    std::list<fake_server> seeds;
    const address direct_address = address_for(server.tcp());
    const address proxied_address = address_for(proxy.where());
    const std::shared_ptr<connection> owner = kind.connect(proxied_address, timeout);
    connection& redis = *owner;
    const px_lock lock{redis, "thing", {1min}};
};

class connection_fixture : public ::testing::TestWithParam<connection_kind>, protected connection_setup {
protected:
    connection_fixture() : connection_setup(GetParam()) {}
};

#define INSTANTIATE_FOR_EACH_CONNECTION(suite) \
    INSTANTIATE_TEST_SUITE_P(, suite, ::testing::ValuesIn(connection_kinds()), ::testing::PrintToStringParamName())

#define INSTANTIATE_FOR_CONNECTIONS_WITH(suite, property)                                                     \
    GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(suite);                                                     \
    INSTANTIATE_TEST_SUITE_P(, suite, ::testing::ValuesIn(connection_kinds_with(&connection_kind::property)), \
                             ::testing::PrintToStringParamName())

}  // namespace tranca::testing
