// The printing of keys, Cluster hash tags, and the names of helper keys.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

TEST(Printable, EscapesAllButPrintableAscii) {
    struct shown_bytes {
        std::string bytes;
        std::string shown;
    };
    const std::vector<shown_bytes> all{{"", ""},
                                       {"invoice 7%s~", "invoice 7%s~"},
                                       {"\0"s, "\\x00"},
                                       {"\\x00", "\\x5cx00"},  // Keeps the output unambiguous.
                                       {"a\r\nb", "a\\x0d\\x0ab"},
                                       {"\x1b[31m\x7f\x80\xff", "\\x1b[31m\\x7f\\x80\\xff"},
                                       {std::string(100, 'x'), std::string(100, 'x')},
                                       {std::string(101, 'x'), std::string(97, 'x') + "..."}};
    for (const auto& [bytes, shown] : all)
        EXPECT_EQ(printable(bytes), shown);
    EXPECT_THAT(printable(std::string(26, '\0')), ::testing::EndsWith("\\x00..."))
        << "truncation must not split an escape sequence";
}

TEST(Printable, NeverExceedsItsLimit) {
    for (const auto& text : {std::string(300, 'x'), std::string(300, '\0'), "ab"s + std::string(300, '\xff'),
                             std::string(99, 'x') + "\n", std::string(98, 'x') + "\nyz"})
        for (std::size_t limit = 10; limit <= 120; ++limit)
            ASSERT_LE(printable(text, limit).size(), limit) << text;
}

struct tagged_name {
    std::string name;
    std::string hashed;
    bool is_valid = true;  // The name has either a valid hash tag or no braces.
};

const std::vector<tagged_name> tagged_names{
    {"x", "x"},
    {"a:b", "a:b"},
    {"{x}", "x"},
    {"a{b}c", "b"},
    {"{a}{b}", "a"},
    {"{{a}}", "{a"},
    {"}{a}", "a"},
    {"a{b}c}d", "b"},
    {"{ }", " "},
    {"{x}:wake", "x"},
    {"a\0{b\0c}d"s, "b\0c"s},
    {"{}x", "{}x", false},
    {"}x", "}x", false},
    {"x{", "x{", false},
    {"a{b", "a{b", false},
    {"we}ird", "we}ird", false},
    {"{}{a}", "{}{a}", false},
    {"x}{", "x}{", false},
};

TEST(HashTag, IsContentOfFirstPairOfBraces) {
    for (const auto& [name, hashed, is_valid] : tagged_names) {
        EXPECT_EQ(hash_tag(name), hashed);
        EXPECT_EQ(has_stray_braces(name), !is_valid) << name;
    }
}

TEST(HelperKey, IsInTheSlotOfItsMainKeyAndNeverShared) {
    std::set<std::string> seen;
    for (const std::string name : {"a", "a:fences", "{a}", "{a}:fences", "{a}b", "a{b}", "{lock:a}:fences", "{a}{b}"}) {
        const auto key = "lock:" + name;
        const auto helper = helper_key(key, "fences");
        EXPECT_EQ(hash_tag(helper), hash_tag(key)) << name;
        EXPECT_TRUE(seen.insert(key).second) << name;
        EXPECT_TRUE(seen.insert(helper).second) << name;
    }
}

}  // namespace
}  // namespace tranca::testing
