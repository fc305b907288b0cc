// Tests that lock names are binary-safe, so that '%', space, NUL and newline have no special meaning.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class Names : public contract {
protected:
    /// Returns unusual names that every primitive accepts, because they contain no braces.
    [[nodiscard]] static std::vector<std::string> odd_names() {
        return {"a%s%n",
                "100%",
                "%b",
                "a b",
                " ",
                "a\r\nSET x 1",
                "\"q\"",
                "a\0b"s,
                "a\0c"s,
                "\0"s,
                "\xff\xfe",
                "\n",
                "\xf0\x9f\x94\x92",
                "\xc3\xa9",
                "e\xcc\x81",
                "*3\r\n$3\r\nDEL\r\n",
                "a:b",
                "../x",
                "x\\y"};
    }
};

TEST_P(Names, ArbitraryBytesGiveDistinctKeys) {
    std::vector<guard> held;
    for (const auto& odd : odd_names()) {
        held.push_back(make({.name = odd}).acquire());
        EXPECT_EQ(holders_of(odd), 1) << odd;
        EXPECT_EQ(owner_of(odd).size(), 32u) << odd;
        EXPECT_TRUE(rival({.name = odd}).try_acquire().empty()) << odd;
    }
    EXPECT_EQ(masters.front().any_key.exists("x"), 0);
    for (const auto& one : held)
        EXPECT_TRUE(one);
    for (auto& one : held)
        EXPECT_EQ(one.release(), release_result::released);
    for (const auto& odd : odd_names())
        EXPECT_EQ(holders_of(odd), 0) << odd;
}

TEST_P(Names, MayHaveAValidHashTag) {
    for (const std::string tagged : {"{x}", "a{b}c", "{user:7}:calls"}) {
        auto held = make({.name = tagged}).acquire();
        EXPECT_EQ(holders_of(tagged), 1);
        EXPECT_EQ(held.release(), release_result::released);
    }
}

TEST_P(Names, AreShortenedAndEscapedInErrors) {
    const std::string odd = "a\r\nb\0c\x1b[31m"s + std::string(5'000, 'z');
    const auto orphan = make_on(connect(), {.name = odd});  // The temporary client is destroyed, so acquire() throws.
    const auto failure = error_of([&] { return orphan.acquire(); });
    const std::string text = failure.what();
    EXPECT_LT(text.size(), 600u);
    EXPECT_THAT(text, HasSubstr("a\\x0d\\x0ab\\x00c\\x1b[31mzzz"));
}

INSTANTIATE_FOR_SAMPLE(Names);

class LongNames : public contract {};
INSTANTIATE_FOR_ALL_WHERE(subject.is_sample&& subject.master_count == 1, LongNames);

TEST_P(LongNames, MayBeAMegabyteLong) {
    const std::string long_name(key::max_size - 16, 'x');
    const std::string other = long_name + "y";
    const auto patient = connect("?command_timeout=20s");
    auto held = make_on(patient, {.name = long_name, .ttl = 60s}).acquire();
    EXPECT_TRUE(make_on(patient, {.name = other, .ttl = 60s}).try_acquire());
    EXPECT_TRUE(rival_on(patient, {.name = long_name, .ttl = 60s}).try_acquire().empty());
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
}

}  // namespace
}  // namespace tranca::testing
