// Tests how commands are encoded in RESP and how error messages describe them.
#include <tranca/managed/detail/protocol/script.hpp>

#include "support/resp.hpp"

namespace tranca::testing {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

static_assert(request_argument<std::string> && request_argument<std::string_view> && request_argument<char[3]>);
static_assert(request_argument<key> && request_argument<token> && request_argument<milliseconds>);
static_assert(request_argument<int> && request_argument<std::uint64_t> && request_argument<std::int8_t>);
static_assert(!request_argument<bool>, "a bool could be encoded as either 1 or \"true\"");
static_assert(!request_argument<double>, "a floating-point value has no single encoding");
static_assert(!request_argument<std::chrono::seconds>, "the server would interpret seconds as milliseconds");
static_assert(!request_argument<std::nullptr_t>);

TEST(Request, EncodesArbitraryBytesWithLengthPrefixes) {
    EXPECT_EQ((request{"SET", "key", ""}.bytes()), "*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$0\r\n\r\n");
    std::string large(std::size_t{1} << 20U, '\0');
    for (std::size_t i = 0; i < large.size(); ++i)
        large[i] = static_cast<char>(i * 7);
    for (const auto& argument :
         {"a%s%n"s, "%b"s, "a b"s, "a\r\nSET x 1"s, "\"q\""s, "a\0b"s, "\xff\xfe"s, "*1\r\n$4\r\nQUIT\r\n"s, large}) {
        const request set{"SET", argument, argument};
        EXPECT_THAT(command_words(set.bytes()), ElementsAre("SET", argument, argument));
        EXPECT_EQ(set.bytes().size(), frame_length(set.bytes()));
    }
}

TEST(Request, WritesNumbersKeysTokensAndDurations) {
    const auto owner = token::generate();
    const request all{"N",
                      0,
                      std::int8_t{-128},
                      std::uint8_t{255},
                      std::numeric_limits<std::int64_t>::min(),
                      std::numeric_limits<std::uint64_t>::max(),
                      key{"lock:\0a"s},
                      owner,
                      milliseconds{10s}};
    EXPECT_THAT(command_words(all.bytes()), ElementsAre("N", "0", "-128", "255", "-9223372036854775808",
                                                        "18446744073709551615", "lock:\0a"s, owner.text(), "10000"));
}

TEST(Request, AddBuildsPipeline) {
    const std::vector<std::string_view> words{"DEL", "a", std::string_view{"b\0c", 3}};
    request all{"GET", "a"};
    all.add("PTTL", "a").add_request(request{}).add_request(request{"GET", "b"}.add("PING")).add_all(words);
    EXPECT_EQ(all.size(), 5U);
    std::string one_by_one;
    for (const auto& command : {request{"GET", "a"}, request{"PTTL", "a"}, request{"GET", "b"}, request{"PING"},
                                request{"DEL", "a", "b\0c"s}})
        one_by_one += command.bytes();
    EXPECT_EQ(all.bytes(), one_by_one);
}

// Redis never replies to an empty array, so the caller would hang.
TEST(Request, RejectsEmptyCommand) {
    request nothing;
    EXPECT_EQ(error_of([&] { nothing.add_all({}); }).code(), errc::invalid_argument);
    EXPECT_EQ(nothing.size(), 0U);
    EXPECT_EQ(nothing.bytes(), "");
}

TEST(Request, WithAskingPrefixesEveryCommand) {
    const auto mixed = with_asking(request{"GET", "a"}.add("PTTL", "*1\r\n$1\r\nb\r\n"));
    EXPECT_EQ(mixed.size(), 4U);
    EXPECT_EQ(mixed.bytes(), request{"ASKING"}.add("GET", "a").add("ASKING").add("PTTL", "*1\r\n$1\r\nb\r\n").bytes());
    EXPECT_EQ(with_asking(request{}).size(), 0U);
}

struct described {
    request command;
    std::string first_key;
    std::string text;
};

TEST(Request, IsDescribedByItsNameAndItsFirstKey) {
    const std::vector<described> all{
        {request{}, "", "nothing"},
        {request{"PING"}, "", "PING"},
        {request{"GET"}, "", "GET"},
        {request{"SET", "lock:a", "value", "NX"}, "lock:a", "SET \"lock:a\""},
        {request{"GET", "a\0b\n"s}, "a\0b\n"s, "GET \"a\\x00b\\x0a\""},
        {request{"GET", "%s%n"}.add("GET", "b"), "%s%n", "GET \"%s%n\""},
        {request{"EVALSHA", "0123", 2, "a", "b", "c"}, "a", "EVALSHA \"a\""},
        {request{"eval_ro", "return 1", 1, "k"}, "k", "eval_ro \"k\""},
        {request{"FCALL", "f", 1, "k", "v"}, "k", "FCALL \"k\""},
        {request{"EVAL", "return 1", 0, "a"}, "", "EVAL"},
        {request{"EVAL", "return 1"}, "", "EVAL"},
        {request{"INFO", "server"}, "", "INFO"},
    };
    for (const auto& [command, first_key, text] : all) {
        EXPECT_EQ(detail::first_key(command), first_key) << text;
        EXPECT_EQ(command.describe(), text);
    }
    EXPECT_EQ(request{"multi"}.add("set", "k", "v").add("EXEC").describe(), "set \"k\"");
    EXPECT_EQ(request{"MULTI"}.describe(), "MULTI");
    EXPECT_LT((request{"GET", std::string(1'000'000, 'k')}.describe().size()), 120U);
    EXPECT_LT((request{std::string(1'000, 'C'), "k"}.describe().size()), 50U);
}

// The cases vary in capitalization because Redis command names are case-insensitive.
TEST(Request, IsDescribedWithoutSecrets) {
    const auto secret = token::generate();
    const std::vector<request> all{request{"AUTH", secret},
                                   request{"AUTH", "user", secret},
                                   request{"Auth", secret},
                                   request{"HELLO", 3, "AUTH", "user", secret},
                                   request{"hello", secret},
                                   request{"SET", "k", secret},
                                   request{"MULTI"}.add("AUTH", secret).add("EXEC"),
                                   request{"EVALSHA", "0123", 1, "k", secret},
                                   request{"EVALSHA", "0123", 0, secret},
                                   request{"eval", secret, 0},
                                   request{"EVAL_RO", secret, 0},
                                   request{"FCALL", "f", 0, secret},
                                   request{"SCRIPT", "LOAD", secret},
                                   request{"CLIENT", "SETNAME", secret},
                                   request{"CONFIG", "SET", "requirepass", secret},
                                   request{"ACL", "SETUSER", "u", secret},
                                   request{"MIGRATE", "host", 1, "", 0, 10, "AUTH", secret},
                                   request{"ECHO", secret},
                                   request{"PING", secret}};
    for (const auto& command : all)
        EXPECT_THAT(command.describe(), Not(HasSubstr(secret.text())));
}

}  // namespace
}  // namespace tranca::testing
