// Tests that inspect() reports the holder of a quorum_mutex only if a majority of the masters names it.
#include "managed/features/quorum_fixture.hpp"

namespace tranca::testing {
namespace {

class QuorumInspect : public quorum_fixture {
protected:
    /// Takes one master, as an acquisition without a majority does.
    [[nodiscard]] guard take_master(std::size_t index, const std::string& label) const {
        return mutex{rival[index], "thing", {.fencing = fencing::off, .label = label}}.acquire();
    }

    const quorum_clients rival{urls(3)};
};

TEST_F(QuorumInspect, ReportsNoHolderDuringASplitVote) {
    for (const auto* const second_label : {"first", "second"}) {
        const auto first = take_master(0, "first");
        const auto second = take_master(1, second_label);
        EXPECT_FALSE(mine.lock().inspect().held()) << second_label;
    }
}

TEST_F(QuorumInspect, IgnoresTheOwnerOfAMinority) {
    for (std::size_t index = 0; index < 3; ++index) {
        const auto minority = take_master(index, "loser");
        const auto held = mine.lock().acquire();
        EXPECT_EQ(mine.lock().inspect().label(), "me") << index;
    }
}

TEST_F(QuorumInspect, RecognizesAHolderWhoseOwnerTokensDiffer) {
    // The waiter queues on one master, and replaces its owner token on the others when it releases them.
    for (std::size_t index = 0; index < 3; ++index)
        node(index).checked_command({"SET", helper_key(lock_key, "rank"), std::to_string(index)});
    occupy(1, 2s);
    occupy(0, 2s);
    const auto held = mine.lock().acquire();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return value(0).ends_with("-me") && value(2).ends_with("-me"); }));
    occupy(1);
    ASSERT_NE(value(0), value(2));
    EXPECT_EQ(rival.lock().inspect().label(), "me");
}

TEST_F(QuorumInspect, ComparesTheWholeValueOfAnotherLibrary) {
    const std::string common(token::size - 1, 'a');
    node(0).checked_command({"SET", lock_key, common + "1"});
    node(1).checked_command({"SET", lock_key, common + "2"});
    EXPECT_FALSE(mine.lock().inspect().held());
    node(2).checked_command({"SET", lock_key, common + "2"});
    EXPECT_EQ(mine.lock().inspect().holders.at(0).token, common + "2");
}

}  // namespace
}  // namespace tranca::testing
