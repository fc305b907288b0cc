// Tests the parsing of valid and malformed CLUSTER SLOTS, MOVED and ASK replies.
#include <tranca/managed/detail/net/connection.hpp>
#include <tranca/managed/detail/topology/slot_map.hpp>

namespace tranca::testing {
namespace {

using node = endpoint::address;

const node queried_node{"10.0.0.1", 7000};

[[nodiscard]] std::string bulk(std::string_view text) {
    return "$" + std::to_string(text.size()) + "\r\n" + std::string{text} + "\r\n";
}

/// Encodes [host, port, id]. `host` must already be encoded in RESP.
[[nodiscard]] std::string node_reply(const std::string& host, const std::string& port) {
    return "*3\r\n" + host + ":" + port + "\r\n" + bulk("0123abcd");
}

/// Encodes [first, last, node...], where `nodes` contains `count` encoded nodes.
[[nodiscard]] std::string range_reply(const std::string& first, const std::string& last, const std::string& nodes,
                                      int count = 1) {
    return "*" + std::to_string(2 + count) + "\r\n:" + first + "\r\n:" + last + "\r\n" + nodes;
}

[[nodiscard]] slot_map parse_map(const std::string& bytes) { return slot_map::read(parse_reply(bytes), queried_node); }

[[nodiscard]] slot_map example_map() {
    return parse_map(
        "*3\r\n" +
        range_reply("0", "5460", node_reply(bulk("10.0.0.1"), "7000") + node_reply(bulk("10.0.0.4"), "7003"), 2) +
        range_reply("5461", "10922", node_reply(bulk("::1"), "7001")) +
        range_reply("16383", "16383", node_reply(bulk("10.0.0.1"), "7000")));
}

[[nodiscard]] std::string at(const slot_map& map, unsigned slot) {
    const auto* const found = map.master_of(slot);
    return found == nullptr ? "unassigned" : printable(*found);
}

TEST(SlotMap, FindsTheMasterOfEachSlot) {
    const auto map = example_map();
    for (const unsigned slot : {0U, 5460U, 16383U})
        EXPECT_EQ(at(map, slot), "10.0.0.1:7000");
    for (const unsigned slot : {5461U, 10922U})
        EXPECT_EQ(at(map, slot), "[::1]:7001");
    for (const unsigned slot : {10923U, 16382U, 16384U})
        EXPECT_EQ(at(map, slot), "unassigned");
    EXPECT_THAT(map.masters(), ElementsAre(node{"10.0.0.1", 7000}, node{"::1", 7001}));
    EXPECT_THAT(map.replicas(), ElementsAre(node{"10.0.0.4", 7003}));
    EXPECT_TRUE(parse_map("*0\r\n").empty());
}

TEST(SlotMap, UnknownHostDefaultsToTheQueriedHost) {
    for (const std::string host : {"$-1\r\n", "$0\r\n\r\n", "$1\r\n?\r\n"})
        EXPECT_EQ(at(parse_map("*1\r\n" + range_reply("0", "1", node_reply(host, "7005"))), 1), "10.0.0.1:7005")
            << host;
}

TEST(SlotMap, MovedUpdatesOnlyOneSlot) {
    auto map = example_map();
    map.learn_moved(5461, {"n9", 7009});
    EXPECT_EQ(at(map, 5461), "n9:7009");
    EXPECT_EQ(at(map, 5462), "[::1]:7001");
    EXPECT_TRUE(map.has_master({"n9", 7009}));
    map.learn_moved(16'384, {"n10", 7010});
    EXPECT_FALSE(map.has_master({"n10", 7010}));
}

TEST(SlotMap, RejectsMalformedReplies) {
    const auto node_a = node_reply(bulk("a"), "7000");
    for (const auto& range :
         {std::string{":7\r\n"}, std::string{"*0\r\n"}, range_reply("0", "1", "", 0), range_reply("-1", "1", node_a),
          range_reply("0", "16384", node_a), range_reply("5", "4", node_a),
          range_reply("0", "9223372036854775807", node_a), range_reply("0", "1", node_reply(bulk("a"), "0")),
          range_reply("0", "1", node_reply(bulk("a"), "65536")), range_reply("0", "1", node_reply(bulk("a"), "-7000")),
          range_reply("0", "1", "*0\r\n"), range_reply("0", "1", "*1\r\n" + bulk("a")),
          range_reply("0", "1", bulk("a")), range_reply("0", "1", "*2\r\n:1\r\n:2\r\n"),
          range_reply("0", "1", "*2\r\n" + bulk("a") + bulk("7"))})
        EXPECT_EQ(error_of([&] { return parse_map("*1\r\n" + range); }).code(), errc::protocol) << range;
    for (const auto* bytes : {"+OK\r\n", "$-1\r\n"})
        EXPECT_EQ(error_of([&] { return parse_map(bytes); }).code(), errc::protocol) << bytes;
}

TEST(Redirection, ParsesOnlyValidMovedAndAskReplies) {
    const auto parsed = [](std::string_view text) -> std::string {
        const auto found = parse_redirect(text, queried_node);
        if (!found) return "";
        const bool is_ask = found->kind == redirect::kinds::ask;
        return (is_ask ? "ask " : "moved ") + std::to_string(found->slot) + " " + printable(found->to);
    };
    EXPECT_EQ(parsed("MOVED 3999 10.0.0.7:6381"), "moved 3999 10.0.0.7:6381");
    EXPECT_EQ(parsed("ASK 16383 n8.example.com:1"), "ask 16383 n8.example.com:1");
    EXPECT_EQ(parsed("MOVED 1 ::1:6381"), "moved 1 [::1]:6381");
    EXPECT_EQ(parsed("MOVED 1 [2001:db8::7]:6381"), "moved 1 [2001:db8::7]:6381");
    EXPECT_EQ(parsed("MOVED 1 :6381"), "moved 1 10.0.0.1:6381");  // The host defaults to that of the queried node.
    EXPECT_EQ(parsed("ASK 1 ?:6381"), "ask 1 10.0.0.1:6381");
    for (const auto* text :
         {"", "MOVED", "MOVED ", "MOVED 1", "MOVED 1 ", "MOVED 1 host", "MOVED 1 host:", "MOVED 1 host:0",
          "MOVED 1 host:65536", "MOVED 1 host:-1", "MOVED 16384 host:1", "MOVED -1 host:1", "MOVED x host:1",
          "MOVED 99999999999999999999 host:1", "MOVEDX 1 host:1", "ERR MOVED 1 h:1", "moved 1 host:1",
          "TRYAGAIN 1 host:1", "CLUSTERDOWN Hash slot not served"})
        EXPECT_EQ(parsed(text), "") << text;
}

}  // namespace
}  // namespace tranca::testing
