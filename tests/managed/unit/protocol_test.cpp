// Tests the parsing of unexpected replies. None may be read as a grant, and one that could hide a grant must not be
// read as "busy". acquisition_test.cpp covers how an acquisition reacts to them.
#include <tranca/managed/detail/net/connection.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>

namespace tranca::testing {
namespace {

using ::testing::AnyOf;
using ::testing::Not;

struct named_primitive {
    std::string title;
    acquirable primitive;
};

// The client never connects, so no server is needed.
std::span<const named_primitive> primitives_under_test() {
    static const client unconnected{"redis://127.0.0.1:1"};
    static const named_primitive all[]{
        {"mutex", mutex{unconnected, "a"}},
        {"unfenced mutex", mutex{unconnected, "a", {.fencing = fencing::off}}},
        {"fair mutex", mutex{unconnected, "a", {.fairness = fairness::strict}}},
        {"semaphore", semaphore{unconnected, "a", 1}},
        {"numbered semaphore", semaphore{unconnected, "a", 1, {.numbered = true}}},
    };
    return all;
}

/// Answers every command of an acquire with `bytes`, and returns "grant", "busy", "missing fence" or the error message.
std::string result_of_attempt(const named_primitive& tested, bool is_plain, const std::string& bytes) {
    const auto& lock = dynamic_cast<const protocol&>(lock_of(tested.primitive)->context().commands_of());
    static const auto owner = token::generate();
    std::vector<owned_reply> replies;
    const auto commands = is_plain ? lock.acquire_fast(owner) : lock.acquire(owner, ticket{});
    for (auto i = commands.size(); i > 0; --i)
        replies.push_back(parse_reply(bytes));
    try {
        constexpr const char* outcomes[]{"grant", "busy", "missing fence"};
        return outcomes[lock.read(replies).index()];
    } catch (const error& failure) {
        return failure.code().message();
    }
}

TEST(Protocol, DoesNotMistakeNumbersOrNilForAGrant) {
    for (const auto& lock : primitives_under_test())
        for (const bool is_plain : {true, false})
            for (const std::string bytes :
                 {"$-1\r\n", "*-1\r\n", ":2\r\n", ":-9223372036854775808\r\n", "*1\r\n$-1\r\n", "*2\r\n:1\r\n:1\r\n",
                  "*3\r\n:1\r\n:2\r\n:3\r\n", "*4\r\n:1\r\n:2\r\n:3\r\n:4\r\n"})
                EXPECT_NE(result_of_attempt(lock, is_plain, bytes), "grant") << lock.title << ": " << bytes;
}

TEST(Protocol, RejectsMalformedReplies) {
    for (const auto& lock : primitives_under_test())
        for (const bool is_plain : {true, false})
            for (const std::string bytes :
                 {"+QUEUED\r\n", "+PONG\r\n", "$0\r\n\r\n", "$5\r\nhello\r\n", "$1\r\n0\r\n",
                  "$16\r\n9007199254740992\r\n", "*0\r\n", "*1\r\n*0\r\n", "*2\r\n$4\r\nlist\r\n$1\r\n1\r\n",
                  "*2\r\n$3\r\n0,1\r\n$1\r\n1\r\n", "*2\r\n$1\r\n0\r\n$1\r\n0\r\n", "$5\r\n0,1|1\r\n", "$2\r\n-1\r\n",
                  "$1\r\n|\r\n", "*3\r\n$1\r\n1\r\n:1\r\n$20\r\n18446744073709551615\r\n",
                  "*3\r\n$4\r\nsome\r\n:5\r\n:4\r\n"})
                EXPECT_THAT(result_of_attempt(lock, is_plain, bytes), Not(AnyOf("grant", "busy")))
                    << lock.title << ": " << bytes;
}

TEST(Protocol, ReadsTheResultOfAReleaseOrAnExtension) {
    const auto read = [](const std::string& bytes) { return result_of(parse_reply(bytes)); };
    EXPECT_EQ(read(":1\r\n"), ownership::ours);
    EXPECT_EQ(read(":-1\r\n"), ownership::foreign);
    EXPECT_EQ(read("*1\r\n:0\r\n"), ownership::absent);
    for (const std::string bytes : {":2\r\n", ":-2\r\n", "+OK\r\n", "$1\r\n1\r\n", "$-1\r\n", "*0\r\n", "*1\r\n*0\r\n"})
        EXPECT_EQ(error_of([&] { return read(bytes); }).code(), errc::protocol) << bytes;
}

}  // namespace
}  // namespace tranca::testing
