// sanitizer_locks: makes fork() safe under the address sanitizer of clang 16 and older. Only process.cpp includes it.
//
// That sanitizer does not lock its allocator around fork(). A lock that another thread holds at the fork stays held
// in the child, so the child's next thread deadlocks at its start. Clang 17 takes these locks itself.
// Does nothing for the thread sanitizer, which does not let anybody take its locks.
// Handlers run backwards before a fork: this one has to be installed first, before anything that installs another,
// since nobody allocates once it has run.
#pragma once

#include <pthread.h>

#if defined(__clang__) && __clang_major__ < 17
#if __has_feature(address_sanitizer)

// The sanitizer's own names; it is linked into the program.
namespace __lsan {  // NOLINT(bugprone-reserved-identifier)
void LockThreadRegistry();
void UnlockThreadRegistry();
void LockAllocator();
void UnlockAllocator();
}  // namespace __lsan

namespace __sanitizer {  // NOLINT(bugprone-reserved-identifier)
void StackDepotLockAll();
void StackDepotUnlockAll();
}  // namespace __sanitizer

[[maybe_unused]] static const int sanitizer_locks = [] {
    const auto lock = [] {
        __lsan::LockThreadRegistry();
        __lsan::LockAllocator();
        __sanitizer::StackDepotLockAll();
    };
    const auto unlock = [] {
        __sanitizer::StackDepotUnlockAll();
        __lsan::UnlockAllocator();
        __lsan::UnlockThreadRegistry();
    };
    return ::pthread_atfork(lock, unlock, unlock);
}();

#endif
#endif
