// A shared object, which contains its own copy of the library if that is linked statically.
#include <tranca/managed.hpp>

extern "C" void try_to_acquire(const tranca::client& redis, tranca::guard& held) {
    held = tranca::mutex{redis, "plugin"}.try_acquire();
}
