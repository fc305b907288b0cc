// Tests the validation and printing of keys, Cluster hash tags, and the names of helper keys.
#include <tranca/managed/detail/topology/slot_map.hpp>

namespace tranca::testing {
namespace {

static_assert(!std::is_convertible_v<std::string, key>, "a string must not convert to a key implicitly");
static_assert(!std::is_convertible_v<const char*, key>);
static_assert(!std::is_convertible_v<key, std::string_view>);
static_assert(!std::is_constructible_v<key, token>);

TEST(Key, IsBinarySafe) {
    std::string every_byte;
    for (int byte = 0; byte < 256; ++byte)
        every_byte += static_cast<char>(byte);
    EXPECT_EQ(key{every_byte}.bytes(), every_byte);
    EXPECT_EQ(prefixed_key("p\0"s, "n\0m"s).bytes(), "p\0n\0m"s);
    EXPECT_NE(key{"a\0b"s}, key{"a\0c"s});
}

TEST(Key, SizeMustBeBetweenOneByteAndOneMebibyte) {
    EXPECT_EQ(prefixed_key("lock:", std::string(key::max_size - 5, 'x')).bytes().size(), 1'048'576U);
    const auto failure = error_of([] { return prefixed_key("lock:", std::string(key::max_size - 4, 'x')); });
    EXPECT_EQ(failure.code(), errc::invalid_argument);
    EXPECT_THAT(failure.text(), HasSubstr("1048577"));
    EXPECT_THAT(failure.text(), HasSubstr("1048576"));
    EXPECT_LT(failure.text().size(), 300U) << "the message must not contain the whole name";
    EXPECT_EQ(error_of([] { return key{""}; }).code(), errc::invalid_argument);
    EXPECT_EQ(error_of([] { return prefixed_key("lock:", ""); }).code(), errc::invalid_argument);
}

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

const std::vector<tagged_name> names{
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
    for (const auto& [name, hashed, is_valid] : names) {
        EXPECT_EQ(hash_tag(name), hashed);
        EXPECT_EQ(hash_slot(name), crc16(hashed) % 16'384U);
    }
}

// The checksum comes from appendix A of the Cluster specification, and the slots come from CLUSTER KEYSLOT.
TEST(HashSlot, MatchesTheServer) {
    static_assert(crc16("123456789") == 0x31c3 && crc16("") == 0);
    EXPECT_EQ(hash_slot("foo"), 12'182U);
    EXPECT_EQ(hash_slot("bar"), 5'061U);
    EXPECT_EQ(hash_slot("hello"), 866U);
}

TEST(MainKey, RejectsMalformedHashTag) {
    for (const auto& tagged : names) {
        const auto& name = tagged.name;
        if (tagged.is_valid) {
            EXPECT_EQ(main_key_for("lock:", name).bytes(), "lock:" + name);
            continue;
        }
        const auto failure = error_of([&] { return main_key_for("lock:", name); });
        EXPECT_EQ(failure.code(), errc::invalid_argument) << name;
        EXPECT_THAT(failure.text(), HasSubstr(name));
    }
}

TEST(HelperKey, IsInTheSlotOfItsMainKeyAndNeverShared) {
    std::set<std::string> seen;
    for (const std::string name :
         {"a", "a:queue", "{a}", "{a}:queue", "{a}b", "a{b}", "queue:{a}", "{lock:a}:queue", "{a}{b}", "a:b"}) {
        const auto main = main_key_for("lock:", name);
        EXPECT_TRUE(seen.insert(std::string{main.bytes()}).second) << name;
        for (const auto* role : {"fences", "queue", "tickets"}) {
            const auto helper = helper_key(main.bytes(), role);
            EXPECT_EQ(hash_tag(helper), hash_tag(main.bytes())) << name;
            EXPECT_TRUE(seen.insert(helper).second) << name << " " << role;
            EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return main_key_for("", helper); })) << helper;
        }
    }
    EXPECT_EQ(helper_key("lock:a", "queue"), "lock:a:{lock:a}:queue");
}

}  // namespace
}  // namespace tranca::testing
