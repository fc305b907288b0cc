// Tests the parsing of valid and invalid RESP, and the type checks of the reply accessors.

#include <tranca/managed/detail/net/connection.hpp>
namespace tranca::testing {
namespace {

using kind = reply_view::kind;

static_assert(!std::is_copy_constructible_v<owned_reply> && std::is_nothrow_move_constructible_v<owned_reply>);
static_assert(std::is_trivially_copyable_v<reply_view>);

/// Formats a reply as "nil", "7", "'text'", "+status", "-error" or "[element element ]". Also checks that the accessors
/// for all other types throw a protocol error.
std::string text_of(const reply_view& parsed) {
    const auto what = parsed.type();
    const bool is_string = what == kind::text || what == kind::status || what == kind::error;
    const auto succeeds = [](auto&& accessor) {
        try {
            accessor();
            return true;
        } catch (const error& failure) {
            EXPECT_EQ(failure.code(), errc::protocol);
            return false;
        }
    };
    EXPECT_EQ(succeeds([&] { static_cast<void>(parsed.integer()); }), what == kind::integer);
    EXPECT_EQ(succeeds([&] { static_cast<void>(parsed.text()); }), is_string);
    EXPECT_EQ(succeeds([&] { static_cast<void>(parsed.size()); }), what == kind::array);
    EXPECT_FALSE(succeeds([&] { static_cast<void>(parsed[what == kind::array ? parsed.size() : 0]); }))
        << "the index is out of range";
    EXPECT_EQ(parsed.is_nil(), what == kind::nil);
    EXPECT_EQ(parsed.is_error(), what == kind::error);
    EXPECT_EQ(parsed.is_ok(), what == kind::status && parsed.text() == "OK");
    switch (what) {
    case kind::nil: return "nil";
    case kind::integer: return std::to_string(parsed.integer());
    case kind::text: return "'" + std::string{parsed.text()} + "'";
    case kind::status: return "+" + std::string{parsed.text()};
    case kind::error: return "-" + std::string{parsed.text()};
    case kind::array: break;
    }
    std::string all = "[";
    for (std::size_t i = 0; i < parsed.size(); ++i)
        all += text_of(parsed[i]) + " ";
    return all + "]";
}

struct reply_example {
    std::string bytes;
    std::string parsed;
};

void expect_parsed(const std::vector<reply_example>& replies) {
    for (const auto& [bytes, parsed] : replies)
        EXPECT_EQ(text_of(parse_reply(bytes)), parsed) << bytes;
}

TEST(Reply, ParsesEveryType) {
    expect_parsed({{"$-1\r\n", "nil"},
                   {"*-1\r\n", "nil"},
                   {":0\r\n", "0"},
                   {":9223372036854775807\r\n", "9223372036854775807"},
                   {":-9223372036854775808\r\n", "-9223372036854775808"},
                   {"$0\r\n\r\n", "''"},
                   {"$6\r\na\0b\r\nc\r\n"s, "'a\0b\r\nc'"s},
                   {"$2\r\nOK\r\n", "'OK'"},
                   {"+OK\r\n", "+OK"},
                   {"+ok\r\n", "+ok"},
                   {"-WRONGTYPE Operation\r\n", "-WRONGTYPE Operation"},
                   {"*0\r\n", "[]"},
                   {"*3\r\n:1\r\n-ERR x\r\n*1\r\n*1\r\n+deep\r\n", "[1 -ERR x [[+deep ] ] ]"}});
}

#ifdef TRANCA_TEST_RESP3
TEST(Reply, Resp3IsReadLikeResp2) {
    expect_parsed(
        {{"_\r\n", "nil"},
         {"#t\r\n", "1"},
         {"#f\r\n", "0"},
         {",1.5\r\n", "'1.5'"},
         {",inf\r\n", "'inf'"},
         {"(3492890328409238509324850943850943825024385\r\n", "'3492890328409238509324850943850943825024385'"},
         {"=8\r\ntxt:a\0bc\r\n"s, "'a\0bc'"s},
         {"%2\r\n+a\r\n:1\r\n+b\r\n#t\r\n", "[+a 1 +b 1 ]"},
         {"~1\r\n+a\r\n", "[+a ]"},
         {">2\r\n+invalidate\r\n_\r\n:1\r\n", "1"}});  // A push message is not a reply, so it is skipped.
}
#endif

TEST(Reply, HoldsLargeStringsAndArrays) {
    const std::string large(3'000'000, '\xff');
    EXPECT_EQ(parse_reply("$3000000\r\n" + large + "\r\n").text(), large);
    std::string bytes = "*100000\r\n";
    for (int i = 0; i < 100'000; ++i)
        bytes += ":" + std::to_string(i) + "\r\n";
    const auto all = parse_reply(bytes);
    ASSERT_EQ(all.size(), 100'000U);
    EXPECT_EQ(all[99'999].integer(), 99'999);
}

TEST(Reply, MoveKeepsViewsValid) {
    auto first = parse_reply("$5\r\nhello\r\n");
    const auto text = first.text();
    const owned_reply second = std::move(first);
    EXPECT_EQ(second.text().data(), text.data());
}

TEST(Reply, RejectsInvalidTruncatedOrTrailingBytes) {
    std::vector<std::string> all{
        "hello\r\n", "\0\0\0\0"s, "\xff\xff\r\n", "\x16\x03\x01\x02", "HTTP/1.1 400 Bad Request\r\n\r\n", "\r\n",
        "&1\r\n", ":x\r\n", ":\r\n", ":1x\r\n", ":99999999999999999999\r\n", "$x\r\n", "$-2\r\n",
        "$99999999999999999999\r\n", "*x\r\n", "*-2\r\n", "*1\r\n!\r\n",
        // These have trailing bytes. The last reply is large enough to make hiredis compact its buffer.
        "+OK\r\n+OK\r\n", ":1\r\n\r\n", "$-1\r\nx", "*0\r\n*0\r\n", "$2000\r\n" + std::string(2'000, 'x') + "\r\n!"};
    const std::string whole = "*2\r\n$5\r\nhello\r\n*2\r\n:1\r\n-ERR x\r\n";
    for (std::size_t size = 0; size < whole.size(); ++size)
        all.push_back(whole.substr(0, size));
    std::string deep;
    for (int depth = 0; depth < 100'000; ++depth)
        deep += "*1\r\n";
    all.push_back(deep + ":1\r\n");
#ifndef TRANCA_TEST_RESP3  // Without RESP3 support in hiredis, these are invalid too.
    for (const auto* bytes : {"_\r\n", "#t\r\n", ",1.5\r\n", "(1\r\n", "%0\r\n", "~0\r\n", ">0\r\n"})
        all.emplace_back(bytes);
#endif
    for (const auto& bytes : all)
        EXPECT_EQ(error_of([&] { return parse_reply(bytes); }).code(), errc::protocol) << bytes.substr(0, 100);
}

TEST(Reply, RvalueAccessorsReturnOwningValues) {
    const auto text = parse_reply("*1\r\n*1\r\n$1\r\na\r\n")[0][0].text();
    const auto element = parse_reply("*2\r\n:1\r\n$1\r\nb\r\n")[1];
    static_assert(std::same_as<decltype(text), const std::string> &&
                  std::same_as<decltype(element), const owned_reply>);
    EXPECT_EQ(text, "a");
    EXPECT_EQ(element.text(), "b");
}

}  // namespace
}  // namespace tranca::testing
