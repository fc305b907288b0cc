// A shared object, which contains its own copy of the library if that is linked statically.
#include <tranca/managed.hpp>

extern "C" void try_to_acquire(const tranca::managed::client& redis, tranca::managed::guard& held) {
    held = tranca::managed::mutex{redis, "plugin"}.try_acquire();
}
