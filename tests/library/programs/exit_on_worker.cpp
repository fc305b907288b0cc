// Checks that the state of a static lockable survives an exit() on a thread other than the main one, because workers
// may still use it. That state keeps the connection alive, and with it whatever the context factory has captured.
#include <cstdlib>
#include <memory>
#include <thread>

#include <tranca/tranca.hpp>

int main() {
    static std::weak_ptr<int> observer;
    std::atexit([] { std::_Exit(observer.expired() ? 1 : 0); });
    {
        const auto captured = std::make_shared<int>();
        observer = captured;
        const tranca::connection unused{[captured]() -> redisContext* { return nullptr; }};
        static tranca::lockable adapter{tranca::px_lock{unused, "thing"}};
    }
    std::thread{[] { std::exit(1); }}.join();
}
