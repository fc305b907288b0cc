// Checks that exit() is detected although a worker has created the lockable. This is a program of its own, because
// its main thread must not have created any adapter.
#include <cstdlib>
#include <thread>

#include <tranca/tranca.hpp>

int main() {
    std::atexit([] { std::_Exit(tranca::detail::os::may_be_destroyed_by_exit(nullptr) ? 0 : 1); });
    std::thread{[] {
        static tranca::lockable adapter{tranca::px_lock{tranca::connection{"unix:///unused"}, "thing"}};
    }}.join();
    return 1;
}
