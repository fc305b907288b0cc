// A plugin with its own copy of the library, to which the contract suite lends a connection.
#include <tranca/tranca.hpp>

extern "C" [[gnu::visibility("default")]] void try_to_acquire(tranca::connection& redis, tranca::guard& held) {
    held = tranca::px_lock{redis, "thing"}.try_acquire();
}
