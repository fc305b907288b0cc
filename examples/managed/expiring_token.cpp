// Keeps a lock while short-lived credentials rotate, as the access tokens of ElastiCache IAM and Azure Entra do.
//
//     expiring_token [URL]        The default is $REDIS_URL, or else redis://localhost:6379.
//
// The program simulates the token service, so it needs permission to run ACL. Each access token lasts one second.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <memory>
#include <string>
#include <thread>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

// Simulates a cloud provider's SDK. Each new access token invalidates the earlier ones.
class token_service {
public:
    explicit token_service(const std::string& url) : admin_{url} { admin_.command("PING"); }
    ~token_service() {
        try {
            admin_.command("ACL", "DELUSER", "example");
        } catch (const tranca::error&) {
            // Cleanup is best effort, because a destructor must not throw.
        }
    }

    tranca::managed::credentials next_token() {
        const auto token = "token-" + std::to_string(++count_);
        admin_.command("ACL", "SETUSER", "example", "reset", "on", ">" + token, "~lock:*", "+@all");
        return {.user = "example", .password = token, .expires_at = std::chrono::system_clock::now() + 1s};
    }

    // Forces a reconnect, as a provider does during maintenance.
    void close_connections() { admin_.command("CLIENT", "KILL", "USER", "example"); }

private:
    tranca::managed::client admin_;
    int count_ = 0;
};

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const std::string url = custom_url != nullptr ? custom_url : "redis://localhost:6379";
    const auto tokens = std::make_shared<token_service>(url);

    const tranca::managed::client redis{url, {.credentials = [tokens] { return tokens->next_token(); }}};

    const tranca::managed::mutex backup{redis, "example:backup"};
    auto held = backup.acquire();
    std::this_thread::sleep_for(1500ms);  // Lets the first access token expire.
    tokens->close_connections();
    std::cout << "after a new token and a reconnect: " << (held.extend() ? "still held" : "lost") << '\n';
    return held.release() == tranca::release_result::released ? EXIT_SUCCESS : EXIT_FAILURE;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
