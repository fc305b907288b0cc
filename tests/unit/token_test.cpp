// Owner tokens: what they look like, and that no two are alike.
#include "support/shared_memory.hpp"

namespace tranca::testing {
namespace {

static_assert(!std::is_default_constructible_v<token>, "a token that nobody generated proves nothing");
static_assert(!std::is_constructible_v<token, std::string> && !std::is_constructible_v<token, const char*>);
static_assert(!std::is_constructible_v<token, key> && !std::is_convertible_v<token, std::string_view>);

TEST(Token, ContainsItsCreationTime) {
    const auto before = std::chrono::system_clock::now();
    const auto owner = token::generate();
    EXPECT_GT(owner.made_at(), before - 2s);
    EXPECT_LE(owner.made_at(), std::chrono::system_clock::now());
    EXPECT_EQ(token::of_text(owner.text()), owner);
    EXPECT_THROW(static_cast<void>(token::of_text("short")), error);
}

// 96 bits vary, and none depends on another: over 4,000 tokens each digit takes each value, and each two digits agree,
// about 250 times. The bounds are 8 standard deviations away.
TEST(Token, HasTwentyFourRandomHexadecimalDigits) {
    constexpr std::size_t first = 8;  // those before are the time
    constexpr std::string_view digits = "0123456789abcdef";
    std::array<std::array<int, 16>, 32> seen{};
    std::array<std::array<int, 32>, 32> alike{};
    for (int i = 0; i < 4'000; ++i) {
        const auto owner = token::generate();
        ASSERT_EQ(owner.text().size(), 32U);
        ASSERT_EQ(owner.text().find_first_not_of(digits), std::string_view::npos) << owner.text();
        for (std::size_t position = first; position < 32; ++position) {
            ++seen[position][digits.find(owner.text()[position])];
            for (std::size_t other = first; other < position; ++other)
                alike[position][other] += owner.text()[position] == owner.text()[other] ? 1 : 0;
        }
    }
    const auto expect_usual = [](int count) {
        EXPECT_GT(count, 120);
        EXPECT_LT(count, 380);
    };
    for (std::size_t position = first; position < 32; ++position) {
        std::ranges::for_each(seen[position], expect_usual);
        std::for_each(alike[position].begin() + first, alike[position].begin() + static_cast<std::ptrdiff_t>(position),
                      expect_usual);
    }
}

// Processes that start together, forked from one that has made tokens already.
TEST(Token, IsUniqueOverProcessesAndThreads) {
    constexpr std::size_t processes = 4, threads = 4, per_thread = 2'000;
    using store = std::array<std::array<char, 32>, processes * threads * per_thread>;
    static_cast<void>(token::generate());  // so that children inherit whatever state there may be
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
    EXPECT_EQ(texts.front().find('\0'), std::string_view::npos) << "a place in the store was not written";
}

}  // namespace
}  // namespace tranca::testing
