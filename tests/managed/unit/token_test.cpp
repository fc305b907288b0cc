// Tests the format, randomness and uniqueness of owner tokens.
#include "support/shared_memory.hpp"

namespace tranca::testing {
namespace {

static_assert(!std::is_default_constructible_v<token>, "a default owner token would not be unique");
static_assert(!std::is_constructible_v<token, std::string> && !std::is_constructible_v<token, const char*>);
static_assert(!std::is_constructible_v<token, key> && !std::is_convertible_v<token, std::string_view>);

TEST(Token, ContainsItsCreationTime) {
    const auto before = std::chrono::system_clock::now();
    const auto owner = token::generate();
    EXPECT_GT(owner.created_at(), before - 2s);
    EXPECT_LE(owner.created_at(), std::chrono::system_clock::now());
    EXPECT_EQ(token::from_string(owner.text()), owner);
    EXPECT_THROW(static_cast<void>(token::from_string("short")), error);
}

// If the 96 random bits are uniform and independent, then over 4,000 tokens each digit takes each value about 250
// times, and each pair of digits is equal about 250 times. The bounds are 8 standard deviations from that mean.
TEST(Token, HasTwentyFourRandomHexadecimalDigits) {
    constexpr std::size_t first = 8;  // The first eight digits are the timestamp.
    constexpr std::string_view digits = "0123456789abcdef";
    std::array<std::array<int, 16>, 32> seen{};
    std::array<std::array<int, 32>, 32> equal_digits{};
    for (int i = 0; i < 4'000; ++i) {
        const auto owner = token::generate();
        ASSERT_EQ(owner.text().size(), 32U);
        ASSERT_EQ(owner.text().find_first_not_of(digits), std::string_view::npos) << owner.text();
        for (std::size_t position = first; position < 32; ++position) {
            ++seen[position][digits.find(owner.text()[position])];
            for (std::size_t other = first; other < position; ++other)
                equal_digits[position][other] += owner.text()[position] == owner.text()[other] ? 1 : 0;
        }
    }
    const auto expect_near_mean = [](int count) {
        EXPECT_GT(count, 120);
        EXPECT_LT(count, 380);
    };
    for (std::size_t position = first; position < 32; ++position) {
        std::ranges::for_each(seen[position], expect_near_mean);
        std::for_each(equal_digits[position].begin() + first,
                      equal_digits[position].begin() + static_cast<std::ptrdiff_t>(position), expect_near_mean);
    }
}

// The children are forked from a process that has already generated a token, and they all start at the same moment.
TEST(Token, IsUniqueAcrossProcessesAndThreads) {
    constexpr std::size_t processes = 4, threads = 4, per_thread = 2'000;
    using store = std::array<std::array<char, 32>, processes * threads * per_thread>;
    static_cast<void>(token::generate());  // Initializes any generator state that the children would inherit.
    const shared_memory<store> tokens;
    const shared_memory<std::atomic<std::size_t>> arrived{0U};
    const auto generate = [&](std::size_t first) {
        ++*arrived;
        EXPECT_TRUE(eventually(30s, [&] { return *arrived == processes * threads; }));
        for (std::size_t i = first; i < first + per_thread; ++i)
            token::generate().text().copy((*tokens)[i].data(), 32);
    };
    std::vector<std::unique_ptr<child_process>> children;
    for (std::size_t process = 0; process < processes; ++process)
        children.push_back(std::make_unique<child_process>([&, process] {
            std::vector<std::jthread> all;
            for (std::size_t thread = 0; thread < threads; ++thread)
                all.emplace_back(generate, (process * threads + thread) * per_thread);
        }));
    for (const auto& child : children)
        ASSERT_EQ(child->wait(60s), exited(0));
    std::vector<std::string_view> texts;
    for (const auto& text : *tokens)
        texts.emplace_back(text.data(), text.size());
    std::ranges::sort(texts);
    EXPECT_EQ(std::ranges::adjacent_find(texts), texts.end());
    EXPECT_EQ(texts.front().find('\0'), std::string_view::npos) << "an entry of the shared array was not written";
}

}  // namespace
}  // namespace tranca::testing
