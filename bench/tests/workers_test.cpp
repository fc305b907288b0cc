#include "process/workers.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <stdexcept>
#include <string>

#include <unistd.h>

#include <tranca/error.hpp>

#include "process/shared_array.hpp"

namespace tranca::bench {
namespace {

std::string failure_of(const worker_plan& order) {
    try {
        run_workers(order);
    } catch (const worker_failed& failure) {
        return failure.what();
    }
    return "";
}

TEST(Workers, WorkersStartTogetherAndStopTogether) {
    shared_array<long> rounds(3);
    const auto seconds = run_workers({.size = 3,
                                      .length = std::chrono::milliseconds(200),
                                      .work =
                                          [&](int index, run_control& control) {
                                              control.arrive();
                                              while (!control.stopped()) {
                                                  ++rounds[static_cast<std::size_t>(index)];
                                                  ::usleep(1000);
                                              }
                                          },
                                      .where = {},
                                      .tick = {}});
    EXPECT_GE(seconds, 0.2);
    for (const long each : rounds.all())
        EXPECT_GT(each, 0);
}

TEST(Workers, EndsWhenTheWorkersDo) {
    EXPECT_EQ(failure_of({.size = 2,
                          .length = {},
                          .work = [](int, run_control& control) { control.arrive(); },
                          .where = {},
                          .tick = {}}),
              "");
}

TEST(Workers, ExceptionInAWorkerFailsTheRunWithItsMessage) {
    const auto why = failure_of({.size = 2,
                                 .length = std::chrono::seconds(20),
                                 .work =
                                     [](int index, run_control& control) {
                                         control.arrive();
                                         if (index == 1) throw std::runtime_error("out of items");
                                         while (!control.stopped())
                                             ::usleep(1000);
                                     },
                                 .where = {},
                                 .tick = {}});
    EXPECT_EQ(why, "worker 1 ended by exit code 1: out of items");
}

TEST(Workers, AnErrorOfTheLibrarySpoilsTheCell) {
    const worker_plan order{.size = 1,
                            .length = std::chrono::seconds(20),
                            .work =
                                [](int, run_control& control) {
                                    control.arrive();
                                    throw error(errc::timeout, "GET \"a\"");
                                },
                            .where = {},
                            .tick = {}};
    EXPECT_THROW(run_workers(order), cell_spoilt);
}

TEST(Workers, AKilledWorkerFailsTheRun) {
    const auto why = failure_of({.size = 1,
                                 .length = std::chrono::seconds(20),
                                 .work =
                                     [](int, run_control& control) {
                                         control.arrive();
                                         ::raise(SIGKILL);
                                     },
                                 .where = {},
                                 .tick = {}});
    EXPECT_EQ(why, "worker 0 ended by killed by signal 9: it left no message");
}

TEST(Workers, AWorkerThatFailsBeforeItArrivesFailsTheRunToo) {
    const auto why = failure_of({.size = 2,
                                 .length = std::chrono::seconds(20),
                                 .work = [](int, run_control&) { throw std::runtime_error("cannot connect"); },
                                 .where = {},
                                 .tick = {}});
    EXPECT_NE(why.find("cannot connect"), std::string::npos);
}

}  // namespace
}  // namespace tranca::bench
