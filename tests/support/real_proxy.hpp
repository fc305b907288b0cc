// real_proxy: a private twemproxy or HAProxy in front of the test's servers, on a loopback port.
//
//     if (!is_installed("nutcracker")) GTEST_SKIP() << "missing tool: nutcracker";
//     const auto proxy = real_proxy::twemproxy({first.tcp(), second.tcp()});
//     tranca::client redis{proxy.url()};
//
// Ready when it is returned; ended by pid in the destructor.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "support/process.hpp"
#include "support/raw_client.hpp"
#include "support/temporary_directory.hpp"

namespace tranca::testing {

/// Is the program in PATH or in /usr/sbin?
[[nodiscard]] bool is_installed(const std::string& program);

/// What TRANCA_TEST_DEPLOYMENT names; see contract/deployment.hpp.
[[nodiscard]] std::string chosen_deployment();

enum class hash_tags { respected, ignored };

class real_proxy {
public:
    /// Shards the keys. The same key always goes to the same position in `servers`, whatever the ports are.
    [[nodiscard]] static real_proxy twemproxy(const std::vector<address>& servers,
                                              hash_tags tags = hash_tags::respected);
    /// Passes bytes on. It accepts a connection and closes it if the server is down.
    [[nodiscard]] static real_proxy haproxy(const address& server);

    [[nodiscard]] address tcp() const { return address_; }
    [[nodiscard]] std::string url() const { return address_.url(); }
    [[nodiscard]] raw_client raw() const { return raw_client{address_, {.name = ""}}; }  // twemproxy has no CLIENT

private:
    // Writes the settings for an address, and returns the command line that uses the file.
    using configurer = std::function<command_text(const address& listener, const std::string& file)>;

    explicit real_proxy(const configurer& configure);

    temporary_directory home_;
    address address_;
    process process_;
};

}  // namespace tranca::testing
