// Common mistakes that must not compile, or at least get a warning. check_mistakes verifies the expected messages.
#include <tranca/tranca.hpp>

// Diagnostic: warning: .*use detach
std::string take(const tranca::px_lock& lock) { return lock.acquire().owner_token(); }

// Diagnostic: warning: ignoring .*nodiscard
void renew(const tranca::px_lock& lock) { tranca::renewing_guard{lock.acquire()}; }

// Diagnostic: error: .*a semaphore has several holders
void adapt(const tranca::atomic_semaphore& permits) { const tranca::lockable adapter{permits}; }

// Diagnostic: error: .*a read lock has several holders
void adapt(const tranca::read_write_lock& prices) { const tranca::lockable adapter{prices.read()}; }

// Diagnostic: error: .*pass its write() side
void adapt_both_sides(const tranca::read_write_lock& prices) { const tranca::lockable adapter{prices}; }
