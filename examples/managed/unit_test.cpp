// Unit-tests application code without a server. A fake_lock simulates a busy lock, a lost lease and an outage.

#include <cstdlib>
#include <exception>
#include <functional>
#include <iostream>

#include <tranca/managed.hpp>
#include <tranca/managed/testing.hpp>

namespace {

enum class result { written, busy, unfinished, unavailable };

// The code under test takes an acquirable, so it accepts a real lock or semaphore as well as the fake.
result write_invoices(const tranca::managed::acquirable& lock, int count, const std::function<void(int)>& write) try {
    const auto held = lock.try_acquire();
    if (!held) return result::busy;
    for (int i = 0; i < count; ++i) {
        if (!held) return result::unfinished;
        write(i);
    }
    return result::written;
} catch (const tranca::error&) {
    return result::unavailable;
}

void expect(const char* what, bool passed) { std::cout << what << ": " << (passed ? "passed" : "FAILED") << '\n'; }

void test_write_invoices() {
    using state = tranca::managed::testing::fake_lock::state;
    const tranca::managed::testing::fake_lock lock;
    const auto write = [](int) {};
    expect("free", write_invoices(lock, 3, write) == result::written);
    expect("lease lost", write_invoices(lock, 3, [&](int) { lock.expire(); }) == result::unfinished);
    lock.set(state::taken);
    expect("busy", write_invoices(lock, 3, write) == result::busy);
    lock.set(state::silent);
    expect("no reply", write_invoices(lock, 3, write) == result::unavailable);
}

}  // namespace

int main() try {
    test_write_invoices();
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
