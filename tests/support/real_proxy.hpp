// Runs a private twemproxy on a loopback port, in front of the test's servers.
//
//     if (!is_installed("nutcracker")) GTEST_SKIP() << "missing tool: nutcracker";
//     const auto proxy = real_proxy::twemproxy({first.tcp(), second.tcp()});
//     connection redis{proxy.url()};
//
// The proxy is ready for connections when the factory function returns, and the destructor kills it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "support/process.hpp"
#include "support/raw_client.hpp"
#include "support/temporary_directory.hpp"

namespace tranca::testing {

/// Returns true if the program is in PATH or in /usr/sbin.
[[nodiscard]] bool is_installed(const std::string& program);

enum class hash_tags { respected, ignored };

class real_proxy {
public:
    /// Starts a sharding proxy. A given key always maps to the same index in `servers`, regardless of the ports.
    [[nodiscard]] static real_proxy twemproxy(const std::vector<address>& servers,
                                              hash_tags tags = hash_tags::respected);

    [[nodiscard]] address tcp() const { return address_; }
    [[nodiscard]] std::string url() const { return address_.url(); }
    /// The connection is unnamed because twemproxy does not support CLIENT.
    [[nodiscard]] raw_client raw() const { return raw_client{address_, {.name = ""}}; }

private:
    // Writes the configuration to `file` and returns the command line that starts the proxy with it.
    using config_writer = std::function<command_args(const address& listener, const std::string& file)>;

    explicit real_proxy(const config_writer& configure);

    temporary_directory home_;
    address address_;
    process process_;
};

}  // namespace tranca::testing
