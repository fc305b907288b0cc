// A thread that is joined on destruction, for code that has to compile as C++17 and so cannot use std::jthread.
#pragma once

#include <thread>

namespace tranca::testing {

class joining_thread : public std::thread {
public:
    using std::thread::thread;
    joining_thread(joining_thread&&) = default;
    joining_thread& operator=(joining_thread other) noexcept {
        swap(other);
        return *this;
    }
    ~joining_thread() {
        if (joinable()) join();
    }
};

}  // namespace tranca::testing
