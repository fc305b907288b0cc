// Redlock: a lock that is held when a majority of independent Redis masters have granted it.
//
//     quorum_of_masters [URL...]     The default is $REDIS_URL, or else redis://localhost:6379.
//
// One URL is enough to try the API. Pass the URLs of at least three masters to tolerate the failure of one.

#include <cstdint>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <span>
#include <string>
#include <vector>

#include <tranca/managed.hpp>

int main(int argc, char** argv) try {
    std::vector<tranca::managed::client> masters;
    for (int i = 1; i < argc; ++i)
        masters.emplace_back(argv[i]);
    if (masters.empty()) {
        const char* const custom_url = std::getenv("REDIS_URL");
        masters.emplace_back(custom_url != nullptr ? custom_url : "redis://localhost:6379");
    }

    const tranca::managed::quorum_mutex report{std::span<const tranca::managed::client>{masters}, "example:report"};
    const auto held = report.acquire();
    std::cout << "held on a majority: " << (report.inspect().held() ? "yes" : "no") << '\n';

    const tranca::managed::quorum_mutex competitor{std::span<const tranca::managed::client>{masters}, "example:report"};
    std::cout << "competing acquire: " << (competitor.try_acquire().empty() ? "busy" : "held") << '\n';
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
