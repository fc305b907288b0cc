// Runs a master, two replicas and three sentinels on free loopback ports.
//
//     sentinel_set set;
//     connection redis{set.url()};
//     set.master().sigkill();
//     set.wait_for_another_master(old_port);
//
// The sentinels detect failures only while a test expects a failover, so that a slow machine cannot cause one.
//
// With `through_proxies`, each server is announced by the port of a tcp_proxy, so that all traffic passes through it.
// Servers and sentinels then connect from a separate source address, which lets a test partition them while clients
// stay connected:
//
//     set.proxy_at(set.master_port()).black_hole_from(sentinel_set::own_address);
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "support/process.hpp"
#include "support/raw_client.hpp"
#include "support/redis_server.hpp"
#include "support/tcp_proxy.hpp"
#include "support/temporary_directory.hpp"

namespace tranca::testing {

struct sentinel_set_options {
    std::string server_password{};
    std::string sentinel_password{};
    bool through_proxies{false};
    const tls_certificates* tls{nullptr};  // Enables TLS between the nodes and for clients. Must outlive the set.
    // Gives the servers configuration files and min-replicas-to-write, and keeps the default timing of a failover.
    bool like_production{false};
};

class sentinel_set {
public:
    using options = sentinel_set_options;
    static constexpr std::size_t size = 3;  // The number of servers, and also of sentinels.
    static constexpr std::string_view name = "themaster";
    static constexpr const char* own_address = "127.0.0.2";

    explicit sentinel_set(options settings = {});

    // Returns a redis-sentinel:// URL that lists all three sentinels. Passwords are not added automatically.
    [[nodiscard]] std::string url(std::string_view credentials = {}) const;
    [[nodiscard]] std::string tls_url() const;  // rediss-sentinel://
    [[nodiscard]] std::uint16_t sentinel_port(std::size_t index) const { return sentinels_.at(index).port; }
    [[nodiscard]] redis_server& server(std::size_t index) { return *servers_.at(index); }
    // Returns the announced port of a server, which is its proxy port or TLS port if it has one.
    [[nodiscard]] std::uint16_t port(std::size_t index) const;
    [[nodiscard]] redis_server& server_at(std::uint16_t port) { return *servers_.at(index_of(port)); }
    [[nodiscard]] tcp_proxy& proxy_at(std::uint16_t port) { return *proxies_.at(index_of(port)); }

    // These identify the master that most sentinels report.
    [[nodiscard]] std::uint16_t master_port();
    [[nodiscard]] redis_server& master() { return server_at(master_port()); }

    // Returns "master" or "slave", or an empty string if the server does not reply.
    [[nodiscard]] std::string role_of(std::uint16_t port);

    // Makes the sentinels consider a server down after 300 ms without a reply.
    void enable_failure_detection();
    // Returns once all live sentinels have finished replacing `old`. Failure detection is enabled meanwhile, unless
    // fail_over() was called, and is disabled afterwards.
    redis_server& wait_for_another_master(std::uint16_t old);
    // Waits until both replicas are in sync with the master and every sentinel sees them.
    void wait_until_healthy();
    // Waits until the replicas have received every write made before the call.
    void wait_in_sync();
    // Sets down-after-milliseconds on all live sentinels.
    void set_down_after(milliseconds silence);
    // Starts a manual failover while the master is still running.
    void fail_over();

    // Sends a command to one sentinel.
    redis_value sentinel_command(std::size_t index, const command_args& words);
    // Starts a sentinel that has been stopped, with the state that it has saved.
    void start_sentinel_again(std::size_t index);
    void resume_sentinel(std::size_t index) { sentinels_.at(index).running.resume(); }
    [[nodiscard]] process& sentinel_process(std::size_t index) { return sentinels_.at(index).running; }

private:
    struct sentinel {
        std::uint16_t port{0};
        std::uint16_t tls_port{0};
        std::string id;

        [[nodiscard]] std::uint16_t announced_port() const { return tls_port != 0 ? tls_port : port; }
        process running;
    };

    void start_servers();
    void put_behind_proxies();
    [[nodiscard]] std::string tls_settings(std::size_t index) const;
    [[nodiscard]] std::size_t index_of(std::uint16_t port) const;
    [[nodiscard]] std::filesystem::path config_file(std::size_t index) const;
    void start_sentinel(std::size_t index);
    [[nodiscard]] std::string settings_of(std::size_t index) const;
    [[nodiscard]] std::vector<std::size_t> live_sentinels();  // Those that are neither stopped nor frozen.
    [[nodiscard]] bool is_healthy();
    [[nodiscard]] bool is_settled();
    [[nodiscard]] bool sees_replicas(std::size_t index);
    [[nodiscard]] std::uint16_t master_reported_by(std::size_t index);  // Returns a port, or 0 if there is no reply.

    options settings_;
    temporary_directory home_;
    std::array<std::unique_ptr<redis_server>, size> servers_;
    std::array<std::unique_ptr<tcp_proxy>, size> proxies_;
    std::array<sentinel, size> sentinels_;
    std::uint16_t replacing_ = 0;  // The port of the master that fail_over() is replacing, or 0.
};

}  // namespace tranca::testing
