#include <tranca/managed/detail/util/timer_queue.hpp>

#include <map>
#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace tranca::testing {
namespace {

struct timed_item : detail::timer<int> {};

TEST(TimerQueue, AgreesWithAMapAfterRandomChanges) {
    std::mt19937 random{7};
    std::vector<timed_item> items(50);
    detail::timer_queue<timed_item, int> queue;
    std::map<const timed_item*, int> expected;
    for (int step = 0; step < 20'000; ++step) {
        auto& item = random() % 4 == 0 && !queue.empty() ? queue.first() : items[random() % items.size()];
        ASSERT_EQ(queue.contains(item), expected.contains(&item));
        if (random() % 2 == 0) {
            queue.set(item, expected[&item] = static_cast<int>(random() % 100));
        } else {
            queue.remove(item);
            expected.erase(&item);
        }
        ASSERT_EQ(queue.empty(), expected.empty());
        if (queue.empty()) continue;
        ASSERT_EQ(expected.at(&queue.first()), queue.first_time());
        for (const auto& [other, time] : expected)
            ASSERT_LE(queue.first_time(), time);
    }
}

}  // namespace
}  // namespace tranca::testing
