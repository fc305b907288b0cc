// Tests the type requirements of the primitives, and how main_key() is formed.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

template <class... Primitives>
constexpr bool all_acquirable = (std::convertible_to<Primitives, acquirable> && ...);

static_assert(all_acquirable<mutex, semaphore, multi_mutex, shared_mutex, shared_side, quorum_mutex>);

// `if (lock.try_acquire())` must not compile, because the temporary guard would release the lock before the body runs.
static_assert(!std::is_constructible_v<bool, guard> && !std::is_constructible_v<bool, const guard>);
static_assert(std::is_constructible_v<bool, guard&> && std::is_constructible_v<bool, const guard&>);

// A temporary client would be destroyed before the first acquire.
template <class Primitive, class... Arguments>
constexpr bool needs_named_client = std::is_constructible_v<Primitive, client&, Arguments...> &&
                                    !std::is_constructible_v<Primitive, client, Arguments...> &&
                                    !std::is_constructible_v<Primitive, const client, Arguments...>;
template <class... Primitives>
constexpr bool locks_need_named_client = (needs_named_client<Primitives, std::string> && ...);
template <class... Primitives>
constexpr bool semaphores_need_named_client = (needs_named_client<Primitives, std::string, int> && ...);

static_assert(locks_need_named_client<mutex, shared_mutex>);
static_assert(semaphores_need_named_client<semaphore>);
static_assert(needs_named_client<multi_mutex, std::vector<std::string>>);
static_assert(needs_named_client<multi_mutex, std::initializer_list<std::string_view>>);
static_assert(needs_named_client<elector, std::string, std::string>);
static_assert(std::is_constructible_v<quorum_mutex, std::vector<client>&, std::string>);
static_assert(std::is_constructible_v<quorum_mutex, std::span<const client>, std::string>);
static_assert(!std::is_constructible_v<quorum_mutex, std::vector<client>, std::string>);
static_assert(!std::is_constructible_v<quorum_mutex, std::array<client, 3>, std::string>);

class Concept : public redis_fixture {
protected:
    client redis{server.url()};
};

TEST_F(Concept, MainKeyIsPrefixAndName) {
    EXPECT_EQ(mutex(redis, "a").main_key(), key{"lock:a"});
    EXPECT_EQ(mutex(redis, "a", {.prefix = ""}).main_key(), key{"a"});
    EXPECT_EQ(semaphore(redis, "a", 1).main_key(), key{"semaphore:a"});
}

}  // namespace
}  // namespace tranca::testing
