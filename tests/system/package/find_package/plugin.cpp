// A shared object that contains the library, where that is a static one.
#include <tranca/tranca.hpp>

extern "C" void try_to_acquire(const tranca::client& redis, tranca::guard& held) {
    held = tranca::mutex{redis, "plugin"}.try_acquire();
}
