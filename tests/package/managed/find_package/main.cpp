#include <cstdio>

#include <tranca/managed.hpp>

int main() {
    std::printf("name: %s\n", tranca::managed::key{"thing"}.printable().c_str());
    try {
        static_cast<void>(tranca::managed::endpoint::parse("bad"));
    } catch (const tranca::error& failure) {
        std::printf("rejected: %s\n", failure.what());
        return 0;
    }
    return 1;
}
