#include <tranca/managed/fenced.hpp>

#include <tranca/managed/detail/runtime/round_trip.hpp>

namespace tranca::inline TRANCA_ABI::managed {

bool fenced_write(const client& redis, std::string_view resource, std::uint64_t fence, std::string_view value) {
    const key name{std::string{resource}};
    const auto command = detail::scripts::fenced_write.call({name.bytes()}, fence, value);
    return detail::run_on_own_connection(detail::state_of(redis), command).integer() == 1;
}

fenced_value fenced_read(const client& redis, std::string_view resource, std::uint64_t fence) {
    const key name{std::string{resource}};
    const auto received = detail::run_on_own_connection(detail::state_of(redis),
                                                        detail::scripts::fenced_read.call({name.bytes()}, fence));
    if (received.type() == detail::reply_view::kind::integer) return {.refused = true};
    if (received.size() == 0) return {};
    return {.value = std::string{received[0].text()}};
}

}  // namespace tranca::inline TRANCA_ABI::managed
