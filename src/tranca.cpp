// The compiled form of tranca. Every source file of the program, and this one, must define TRANCA_COMPILED_LIB, which
// the CMake target tranca::tranca and the pkg-config file do.

#ifndef TRANCA_COMPILED_LIB
#error "Define TRANCA_COMPILED_LIB in the whole program, or leave this file out to use tranca as a header-only library."
#endif

#include <tranca/detail/impl/acquirable.ipp>
#include <tranca/detail/impl/arguments.ipp>
#include <tranca/detail/impl/connection.ipp>
#include <tranca/detail/impl/error.ipp>
#include <tranca/detail/impl/guard.ipp>
#include <tranca/detail/impl/options.ipp>
#include <tranca/detail/impl/reply.ipp>
#include <tranca/detail/leases/claim_and_read.ipp>
#include <tranca/detail/leases/server_primitive.ipp>
#include <tranca/detail/leases/server_store.ipp>
#include <tranca/detail/protocol/commands.ipp>
#include <tranca/detail/quorum/quorum_state.ipp>
#include <tranca/detail/recovery/recovery.ipp>
#include <tranca/detail/renewal/guard_renewer.ipp>
#include <tranca/detail/renewal/lockable_state.ipp>
#include <tranca/detail/renewal/standby_threads.ipp>
#include <tranca/detail/session/session.ipp>
#include <tranca/detail/system/exit_detection.ipp>
#include <tranca/detail/system/host.ipp>
#include <tranca/detail/util/durations.ipp>
#include <tranca/detail/waiting/lock_wait.ipp>
