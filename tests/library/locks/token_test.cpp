// The formats of owner tokens and fencing tokens.
#include <tranca/detail/leases/random_token.hpp>

#include "library/fixtures/library_fixture.hpp"
#include "support/shared_memory.hpp"

namespace tranca::testing {
namespace {

// If the 128 random bits are uniform and independent, then over 4,000 tokens each digit takes each value about 250
// times, and each pair of digits is equal about 250 times. The bounds are 8 standard deviations from that mean.
TEST(OwnerToken, HasThirtyTwoRandomHexadecimalDigits) {
    constexpr std::string_view digits = "0123456789abcdef";
    std::array<std::array<int, 16>, 32> seen{};
    std::array<std::array<int, 32>, 32> equal_digits{};
    for (int i = 0; i < 4'000; ++i) {
        const auto owner = random_token();
        ASSERT_EQ(owner.size(), 32U);
        ASSERT_EQ(owner.find_first_not_of(digits), std::string_view::npos) << owner;
        for (std::size_t position = 0; position < 32; ++position) {
            ++seen[position][digits.find(owner[position])];
            for (std::size_t other = 0; other < position; ++other)
                equal_digits[position][other] += owner[position] == owner[other] ? 1 : 0;
        }
    }
    const auto expect_near_mean = [](int count) {
        EXPECT_GT(count, 120);
        EXPECT_LT(count, 380);
    };
    for (std::size_t position = 0; position < 32; ++position) {
        std::for_each(seen[position].begin(), seen[position].end(), expect_near_mean);
        std::for_each(equal_digits[position].begin(),
                      equal_digits[position].begin() + static_cast<std::ptrdiff_t>(position), expect_near_mean);
    }
}

// The children are forked from a process that has already generated a token, and they all start at the same moment.
TEST(OwnerToken, IsUniqueAcrossProcessesAndThreads) {
    constexpr std::size_t processes = 4, threads = 4, per_thread = 2'000;
    using store = std::array<std::array<char, 32>, processes * threads * per_thread>;
    static_cast<void>(random_token());  // Initializes any generator state that the children would inherit.
    const shared_memory<store> tokens;
    const shared_memory<std::atomic<std::size_t>> arrived{0U};
    const auto generate = [&](std::size_t first) {
        ++*arrived;
        EXPECT_TRUE(eventually(30s, [&] { return *arrived == processes * threads; }));
        for (std::size_t i = first; i < first + per_thread; ++i)
            random_token().copy((*tokens)[i].data(), 32);
    };
    std::vector<std::unique_ptr<child_process>> children;
    for (std::size_t process = 0; process < processes; ++process)
        children.push_back(std::make_unique<child_process>([&, process] {
            std::vector<joining_thread> all;
            for (std::size_t thread = 0; thread < threads; ++thread)
                all.emplace_back([&, thread] { generate((process * threads + thread) * per_thread); });
        }));
    for (const auto& child : children)
        ASSERT_EQ(child->wait(60s), exited(0));
    std::vector<std::string_view> texts;
    for (const auto& text : *tokens)
        texts.emplace_back(text.data(), text.size());
    std::sort(texts.begin(), texts.end());
    EXPECT_EQ(std::adjacent_find(texts.begin(), texts.end()), texts.end());
    EXPECT_EQ(texts.front().find('\0'), std::string_view::npos) << "an entry of the shared array was not written";
}

// Storage has recorded these tokens, so no later version may issue smaller ones.
TEST(Fence, KeepsItsEncoding) {
    EXPECT_EQ(fence_of("1325376000001-0"), 4'096U);
    EXPECT_EQ(fence_of("1325376000001-1"), 4'160U);
    EXPECT_EQ(fence_of("1325376000001-63"), 8'128U);
    EXPECT_EQ(fence_of("1325376000002-0"), 8'192U);
}

TEST(Fence, FitsIn53BitsUntil2080) {
    EXPECT_LT(fence_of("3500000000000-63"), std::uint64_t{1} << 53) << "in the year 2080";
}

TEST(Fence, RejectsInvalidStreamId) {
    for (const std::string text :
         {"", "1766213671000", "1766213671000-", "-1", "1766213671000-x", "1766213671000-1 ", "x-1",
          "1766213671000-99999999999999999999", "99999999999999999999-1", "5-1", "1325376000000-1", "1766213671000-64"})
        EXPECT_THROW(static_cast<void>(fence_of(text)), error) << text;
}

TEST(OwnerToken, IsOmittedFromAMessageWhereverItBegins) {
    for (const std::string before : {"", "x", "xx"})
        EXPECT_EQ(without_tokens(before + random_token() + "@host"), before + "...@host");
}

}  // namespace
}  // namespace tranca::testing
