// Several names on a Redis Cluster. They may lie on different nodes, and each has its own fence.
//
//     cluster_slots [URL]     or REDIS_URL; redis://localhost:6379 if neither is given
//
// Give the URL of a Cluster, redis-cluster://host1,host2,host3, to see it there: it prints the same.

#include <cstdlib>
#include <exception>
#include <iostream>

#include <tranca/tranca.hpp>

int main(int argc, char** argv) try {
    const char* const given = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const tranca::client redis{given != nullptr ? given : "redis://localhost:6379"};

    // No hash tag is needed: each name is locked on the node of its hash slot.
    const tranca::multi_mutex together{redis, {"example:bank:7", "example:bank:9"}};
    const auto both = together.acquire();

    std::cout << "one of them alone: "
              << (tranca::mutex{redis, "example:bank:9"}.try_acquire().busy() ? "busy" : "free") << '\n';
    std::cout << "a fence for each: " << (both.fence("example:bank:7") && both.fence("example:bank:9") ? "yes" : "no")
              << '\n';
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
