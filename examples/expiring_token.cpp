// A lock that outlives the passwords of its account, as with the tokens of ElastiCache IAM or Azure Entra.
//
//     expiring_token [URL]        or REDIS_URL; redis://localhost:6379 if neither is given
//
// The program plays the token service itself, so its account must be allowed to run ACL. Its tokens last a second.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <memory>
#include <string>
#include <thread>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

namespace {

// Stands for the SDK of a cloud. Each new token makes the earlier ones invalid.
class token_service {
public:
    explicit token_service(const std::string& url) : admin_{url} { admin_.command("PING"); }
    ~token_service() {
        try {
            admin_.command("ACL", "DELUSER", "example");
        } catch (const tranca::error&) {
            // Redis is gone, and so is the account.
        }
    }

    tranca::credentials next_token() {
        const auto token = "token-" + std::to_string(++count_);
        admin_.command("ACL", "SETUSER", "example", "reset", "on", ">" + token, "~lock:*", "+@all");
        return {.user = "example", .password = token, .expires_at = std::chrono::system_clock::now() + 1s};
    }

    // As a provider does for maintenance.
    void close_connections() { admin_.command("CLIENT", "KILL", "USER", "example"); }

private:
    tranca::client admin_;
    int count_ = 0;
};

}  // namespace

int main(int argc, char** argv) try {
    const char* const given = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const std::string url = given != nullptr ? given : "redis://localhost:6379";
    const auto tokens = std::make_shared<token_service>(url);

    const tranca::client redis{url, {.credentials = [tokens] { return tokens->next_token(); }}};

    const tranca::mutex backup{redis, "example:backup"};
    auto held = backup.acquire();
    std::this_thread::sleep_for(1500ms);  // the first token has expired
    tokens->close_connections();
    std::cout << "after a new token and a reconnect: " << (held.extend() ? "still held" : "lost") << '\n';
    return held.release() == tranca::release_result::released ? EXIT_SUCCESS : EXIT_FAILURE;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
