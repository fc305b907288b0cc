#include <cstdio>

#include <tranca/tranca.hpp>

static_assert(__cplusplus == 201703L, "tranca::tranca must not raise the language standard");

int main() try {
    tranca::connection redis{[] { return redisConnectUnix("/no/such/socket"); }};
    const auto held = tranca::guarded_semaphore{redis, "thing", 1}.acquire();
    return 1;
} catch (const tranca::error& failure) {
    std::puts(failure.what());
    return failure.code() == tranca::errc::connect_failed ? 0 : 1;
}
