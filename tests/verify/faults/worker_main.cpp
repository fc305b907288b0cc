// The client process of the fault-injection tests. It runs one worker per thread until it receives SIGTERM.
#include <csignal>
#include <unistd.h>

#include <iostream>
#include <thread>
#include <vector>

#include "support/deadline.hpp"
#include "support/process_usage.hpp"
#include "verify/faults/worker.hpp"

namespace tranca::faults_test {
namespace {

using namespace std::chrono_literals;
using std::this_thread::sleep_for;

void report_leftover(const workload_settings& settings, const std::string& entry) {
    history_writer{settings.file}.write({.operation = op::leftover, .why = entry});
}

void run(const workload_settings& settings) {
    const workload load{settings};
    std::vector<std::jthread> threads;
    for (std::int64_t thread = 0; thread < settings.threads; ++thread)
        threads.emplace_back([&, thread] { worker{settings, load, thread}.run(); });
    for (const testing::deadline warm_up{1s}; !should_exit && !warm_up.expired();)
        sleep_for(1ms);
    const auto memory = testing::resident_bytes();
    threads.clear();  // joins the workers, which return on SIGTERM
    if (testing::resident_bytes() > memory + (4U << 20U))
        report_leftover(settings, "memory usage grew by more than 4 MiB");
}

}  // namespace
}  // namespace tranca::faults_test

int main(int argc, char** argv) {
    using namespace tranca::faults_test;
    try {
        if (argc != 2) throw std::runtime_error{"the settings are missing"};
        std::signal(SIGTERM, [](int) { should_exit = true; });
        const auto settings = settings_from_line(argv[1]);
        const auto descriptors = tranca::testing::open_descriptors(), threads = tranca::testing::thread_count();
        run(settings);
        const bool is_clean = tranca::testing::eventually(2s, [&] {
            return tranca::testing::open_descriptors() <= descriptors && tranca::testing::thread_count() <= threads;
        });
        if (!is_clean) report_leftover(settings, "a destroyed client leaked file descriptors or threads");
    } catch (const std::exception& failure) {
        std::cerr << "worker: " << failure.what() << '\n';
        return 1;
    }
}
