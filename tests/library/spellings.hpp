// The ways of writing a command. They are tested as C++17 and C++20, because the standard library differs in which
// mistakes it accepts.
#pragma once

#include "library/library_fixture.hpp"

namespace tranca::testing {

// Each of these would mistake two string literals for a pair of iterators, or a character for a number.
static_assert(!std::is_constructible_v<arguments, const char*, const char*>);
static_assert(!std::is_constructible_v<command_list, const char*, const char*>);
static_assert(!std::is_constructible_v<arguments, char> && !std::is_constructible_v<arguments, std::string>);
static_assert(!std::is_constructible_v<argument, const char*, const char*>);
static_assert(!std::is_convertible_v<char, argument> && !std::is_convertible_v<bool, argument>);
static_assert(!std::is_convertible_v<std::chrono::seconds, argument>, "EXPIRE and PEXPIRE have different units");
static_assert(!std::is_convertible_v<std::float_round_style, argument> &&
              !std::is_convertible_v<std::nullptr_t, argument>);

/// Calls transaction() on a guard with each spelling of a list.
inline void expect_each_list_spelling_to_work(guard held) {
    const std::string name = "n";
    const std::vector<std::string> strings{"INCR", "n"};
    const std::vector<std::string_view> views{"INCR", "n"};
    std::vector<arguments> in_a_vector;
    command_list in_a_list;
    for (const int amount : {10, 20}) {
        in_a_vector.push_back({"INCRBY", name + "", amount});
        in_a_list.push_back({"INCRBY"s, name + "", std::to_string(amount)});
    }
    EXPECT_EQ(held.transaction({{"INCRBY", name, 5}})[0].integer(), 5);
    EXPECT_EQ(held.transaction({{"INCR", "n"}})[0].integer(), 6);
    EXPECT_EQ(held.transaction({{"INCR", "n"}, {"INCR", "n"}})[1].integer(), 8);
    EXPECT_EQ(held.transaction({strings, views, {strings.begin(), strings.end()}})[2].integer(), 11);
    EXPECT_EQ(held.transaction(std::vector<std::vector<std::string>>{strings})[0].integer(), 12);
    EXPECT_EQ(held.transaction(std::vector<std::vector<std::string_view>>{views})[0].integer(), 13);
    EXPECT_EQ(held.transaction(in_a_vector)[1].integer(), 43);
    EXPECT_EQ(held.transaction(in_a_list)[1].integer(), 73);
    EXPECT_EQ(held.transaction({{"INCRBY", "n", 0}, {"INCRBY", "n", -3L}, {"INCRBY", "n", 2'000U}})[2].integer(),
              2'070);
    EXPECT_EQ(held.commit({{"DECRBY", "n", std::size_t{70}}})[0].integer(), 2'000);
}

/// Calls command() and transaction() on a connection with each spelling.
inline void expect_each_command_spelling_to_work(connection& redis) {
    const std::vector<std::string> strings{"INCR", "k"};
    arguments appended{"INCRBY"};
    appended.push_back("k"sv);
    appended.push_back(10);
    EXPECT_EQ(redis.command({"INCR", "k"}).integer(), 1);
    EXPECT_EQ(redis.command({{"INCR", "k"}}).integer(), 2);
    EXPECT_EQ(redis.command(strings).integer(), 3);
    EXPECT_EQ(redis.command({strings.begin(), strings.end()}).integer(), 4);
    EXPECT_EQ(redis.command(appended).integer(), 14);
    EXPECT_EQ(redis.command("INCR", "k").integer(), 15);
    EXPECT_EQ(redis.transaction({{"INCR", "k"}})[0].integer(), 16);
    struct string_class {
        operator std::string_view() const { return "k"; }
    };
    EXPECT_EQ(redis.command({"INCR", string_class{}}).integer(), 17);
    EXPECT_EQ(redis.command("INCRBY"sv, "k"s, 3).integer(), 20);
    EXPECT_EQ(redis.command("INCRBYFLOAT", "price", 9.99).real(), 9.99);
    EXPECT_EQ(redis.command("PING").text(), "PONG");
    EXPECT_EQ(redis.command({"PING"}).text(), "PONG");
    const char* const unset = nullptr;
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return redis.command({"GET", unset}); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return redis.command("GET", unset); }));
}

inline void expect_each_spelling_to_work(connection& redis) {
    expect_each_command_spelling_to_work(redis);
    EXPECT_EQ(redis.pipeline({{"INCR", "k"}}).at(0).integer(), 21);
    expect_each_list_spelling_to_work(px_lock{redis, "thing"}.acquire());
}

}  // namespace tranca::testing
