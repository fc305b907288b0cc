#pragma once

// A number of worker processes that start together, work for some time and stop together.
//
//     const auto seconds = run_workers({.size = 10, .length = 5s, .work = [&](int index, run_control& control) {
//         wire redis(endpoint);
//         control.arrive();
//         while (!control.stopped()) { ... }
//     }});
//
// Each worker is a fork of the caller, which must not have started a thread. Results travel through shared memory that
// was mapped before. Promises: all workers have ended when it returns or throws; a worker that throws, crashes, is
// killed or does not come to an end fails the whole run with its reason. An interrupt ends the work early, not badly.

#include <chrono>
#include <functional>
#include <stdexcept>

#include "process/placement.hpp"
#include "process/run_control.hpp"

namespace tranca::bench {

struct worker_plan {
    int size = 1;
    std::chrono::duration<double> length{};  ///< Zero: until the workers come to an end by themselves.
    std::function<void(int index, run_control& control)> work;
    cores where;                                       ///< Empty: anywhere.
    std::function<void(double elapsed_seconds)> tick;  ///< Called a few times a second in the parent; may be empty.
};

struct worker_failed : std::runtime_error {
    using std::runtime_error::runtime_error;
};

/// The machine or the server was too slow: a worker ended by an error of the library, such as a time-out, or was not
/// ready in time. There are no figures, but nothing is wrong.
struct cell_spoilt : worker_failed {
    using worker_failed::worker_failed;
};

/// Seconds from go to stop. Throws worker_failed.
double run_workers(const worker_plan& order);

}  // namespace tranca::bench
