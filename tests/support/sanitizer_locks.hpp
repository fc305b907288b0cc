// Makes fork() safe under the AddressSanitizer of clang 16 and older. Only child_process.cpp includes this header.
//
// Those versions do not lock the allocator around fork(). If another thread holds that lock during the fork, it stays
// held in the child, whose next thread then deadlocks on startup. ThreadSanitizer has the same problem, but does not
// expose its locks.
//
// This handler must be registered before any other, because nothing can allocate once it has run and pthread_atfork()
// runs prepare handlers in reverse order of registration.
#pragma once

#include <pthread.h>

#if defined(__clang__) && __clang_major__ < 17
#if __has_feature(address_sanitizer)

// These are internal functions of the sanitizer runtime, which is linked into the program.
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
