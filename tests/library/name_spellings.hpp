// The ways of writing the names of a primitive. They are tested as C++17 and C++20.
#pragma once

#include "library/library_fixture.hpp"

// Tells whether a `Primitive` can be created from a connection, the given spelling of its names, and the pack `Rest`.
#define ACCEPTS_NAMES(...)                          \
    (is_invocable_with<const connection&, Rest...>( \
        [](auto& on, auto... others) -> decltype(void(Primitive{on, __VA_ARGS__, others...})) {}))

namespace tranca::testing {

template <class... Arguments, class Function>
constexpr bool is_invocable_with(const Function& /*function*/) {
    return std::is_invocable_v<Function, Arguments...>;
}

inline constexpr std::uint64_t order_id = 4711;
inline constexpr const char* first_name = "alice";
inline constexpr const char* second_name = "bob";

/// Checks a primitive that has one name, which `rest` follows among the arguments of its constructor.
template <class Primitive, class... Rest>
void expect_only_one_name_to_compile(const connection& redis, Rest... rest) {
    EXPECT_TRUE(ACCEPTS_NAMES({"alice"}));
    EXPECT_FALSE(ACCEPTS_NAMES({"alice", "bob"}));
    EXPECT_FALSE(ACCEPTS_NAMES({{"alice", "bob"}}));
    EXPECT_FALSE(ACCEPTS_NAMES({first_name, second_name}));
    EXPECT_FALSE(ACCEPTS_NAMES({0, 1}));
    EXPECT_FALSE(ACCEPTS_NAMES({nullptr, 1}));
    EXPECT_FALSE(ACCEPTS_NAMES({"stock", order_id}));
    EXPECT_FALSE(ACCEPTS_NAMES({order_id, "stock"}));

    const std::string name = "alice";
    char buffer[] = "alice and bob";
    const auto key_of = [](const Primitive& primitive) { return primitive.main_key(); };
    const auto key = key_of(Primitive{redis, "alice", rest...});
    EXPECT_EQ(key_of(Primitive{redis, {name}, rest...}), key);
    EXPECT_EQ(key_of(Primitive{redis, "alice"sv, rest...}), key);
    EXPECT_EQ(key_of(Primitive{redis, {name.data(), name.size()}, rest...}), key);
    EXPECT_EQ(key_of(Primitive{redis, {buffer, 5}, rest...}), key);
    struct string_class {
        operator std::string_view() const { return "alice"; }
        operator const char*() const { return "alice"; }
    };
    EXPECT_EQ(key_of(Primitive{redis, string_class{}, rest...}), key);
    const char* const unset = nullptr;
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return Primitive{redis, unset, rest...}; }));
}

/// Checks a primitive that has several names.
template <class Primitive, class... Rest>
void expect_all_listed_names_to_be_locked(const connection& redis, raw_client& raw) {
    EXPECT_FALSE(ACCEPTS_NAMES({order_id, "stock"}));
    EXPECT_FALSE(ACCEPTS_NAMES({"stock", order_id}));
    EXPECT_FALSE(ACCEPTS_NAMES({{first_name, order_id}}));
    EXPECT_FALSE(ACCEPTS_NAMES({0, 1}));
    EXPECT_FALSE(ACCEPTS_NAMES({nullptr, 1}));
    EXPECT_FALSE(ACCEPTS_NAMES({{"alice", "bob"}, {"carol", "dave"}}));
    EXPECT_FALSE(ACCEPTS_NAMES({"alice", {"bob", "carol"}}));

    const auto expect_both = [&](const Primitive& lock) {
        const auto held = lock.acquire();
        EXPECT_EQ(raw.exists("lock:alice") + raw.exists("lock:bob"), 2);
    };
    const std::vector<std::string> names{"alice", "bob"};
    struct convertible {
        operator std::vector<std::string>() const { return {"alice", "bob"}; }
    };
    expect_both(Primitive{redis, {"alice", "bob"}});
    expect_both(Primitive{redis, {"alice"sv, names[1]}});
    expect_both(Primitive{redis, {std::filesystem::path{"alice"}, "bob"}});
    expect_both(Primitive{redis, names});
    expect_both(Primitive{redis, {names.begin(), names.end()}});
    expect_both(Primitive{redis, {names.data(), names.size()}});
    expect_both(Primitive{redis, std::set<std::string_view>{"alice", "bob"}});
    expect_both(Primitive{redis, convertible{}});
    const auto in_two_pairs_of_braces = [&](auto& on) -> decltype(void(Primitive{on, {{"alice", "bob"}}})) {
        expect_both(Primitive{on, {{"alice", "bob"}}});
    };
    if constexpr (std::is_invocable_v<decltype(in_two_pairs_of_braces), const connection&>)
        in_two_pairs_of_braces(redis);
    EXPECT_EQ((Primitive{redis, {"alice"}}.main_key()), "lock:alice");
}

inline void expect_each_primitive_to_lock_what_it_lists(const connection& redis, raw_client& raw) {
    expect_only_one_name_to_compile<naive_lock>(redis);
    expect_only_one_name_to_compile<timeout_lock>(redis);
    expect_only_one_name_to_compile<px_lock>(redis);
    expect_only_one_name_to_compile<fenced_lock>(redis);
    expect_only_one_name_to_compile<clock_semaphore>(redis, 1);
    expect_only_one_name_to_compile<fair_semaphore>(redis, 1);
    expect_only_one_name_to_compile<guarded_semaphore>(redis, 1);
    expect_only_one_name_to_compile<atomic_semaphore>(redis, 1);
    expect_all_listed_names_to_be_locked<multi_lock>(redis, raw);
}

}  // namespace tranca::testing
