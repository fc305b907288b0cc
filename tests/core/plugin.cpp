// A plugin with its own copy of the basic tier, to which the contract suite lends a connection.
#include <tranca/tranca.hpp>

extern "C" [[gnu::visibility("default")]] void try_to_acquire(tranca::basic::connection& redis,
                                                              tranca::basic::guard& held) {
    held = tranca::basic::px_lock{redis, "thing"}.try_acquire();
}
