#include <tranca/managed/detail/protocol/permit_protocol.hpp>

#include <utility>

#include <fmt/ranges.h>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

protocol::kind kind_of(const permit_rules& rules) {
    if (rules.role != permit_role::weighted) return protocol::kind::shared_mutex;
    return rules.is_numbered ? protocol::kind::numbered_semaphore : protocol::kind::semaphore;
}

}  // namespace

permit_protocol::permit_protocol(key name, permit_rules rules)
    : protocol(kind_of(rules), std::move(name)), rules_(std::move(rules)) {}

std::string permit_protocol::owner_text(const holder_id& holder, permit_role role) const {
    const auto owner = holder.owner.text(), label = holder.label(rules_.label);
    switch (role) {
    case permit_role::reader: return fmt::format("{}|r|{}", owner, label);
    case permit_role::writer: return fmt::format("{}|w|{}", owner, label);
    case permit_role::upgrade: return fmt::format("{}|u|{}", owner, label);
    case permit_role::weighted: break;
    }
    if (!rules_.is_numbered) return fmt::format("{}|{}|{}", owner, rules_.weight, label);
    if (holder.permits.empty()) return fmt::format("{}|{}p|{}", owner, rules_.weight, label);
    return fmt::format("{}|{}n|{}\n {}", owner, rules_.weight, label, fmt::join(holder.permits, " "));
}

// A holder of a shared_mutex may be in the middle of an upgrade or downgrade.
std::vector<permit_role> permit_protocol::possible_roles(const holder_id& holder) const {
    if (is_semaphore()) return {permit_role::weighted};
    if (holder.is_writer) return {permit_role::writer};
    return {permit_role::reader, permit_role::writer};
}

const script& permit_protocol::acquire_script() const noexcept {
    if (is_semaphore()) return rules_.is_numbered ? scripts::semaphore_acquire_numbered : scripts::semaphore_acquire;
    return rules_.role == permit_role::upgrade ? scripts::shared_upgrade : scripts::shared_acquire;
}

request permit_protocol::acquire(const token& owner, const std::optional<ticket>& waiting) const {
    const auto text = owner_text(owner, rules_.role);
    std::vector<std::string> waiter;
    if (waiting) waiter = {std::to_string(waiting->stamp), std::string{waiting->channel}};
    if (is_semaphore())
        return acquire_script().call(all_keys(), text, rules_.grace_period, rules_.limit, rules_.ttl, waiter);
    return acquire_script().call(all_keys(), text, rules_.grace_period, rules_.ttl, waiter);
}

acquire_result permit_protocol::read(std::span<const owned_reply> replies) const {
    const auto& received = replies.front();
    if (received.type() == reply_view::kind::array) return read_busy_reply(received);
    if (received.type() != reply_view::kind::integer) return read_grant(received.text());
    const auto number = received.integer();
    if (is_semaphore() && number > 0)
        throw error(errc::limit_differs, fmt::format("its limit is {}, not {}", number, rules_.limit));
    if (rules_.role == permit_role::upgrade && number == 0) return grant{};
    if (rules_.role == permit_role::upgrade && number == -1) throw lease_lost("the lease had ended on the server");
    throw error(errc::protocol, "unexpected integer reply to an acquire");
}

// A grant is either "OK", or a fencing token followed by any permit numbers, separated by spaces.
grant permit_protocol::read_grant(std::string_view text) const {
    if (is_semaphore() && !rules_.is_numbered) {
        if (text != "OK") throw error(errc::protocol, "unexpected string reply to an acquire");
        return {};
    }
    grant result{.fence = parse_integer<std::uint64_t>(take_item(text, " ")).value_or(0)};
    while (!text.empty())
        result.permits.push_back(parse_integer<std::int64_t>(take_item(text, " ")).value_or(-1));
    const bool has_valid_permits = std::cmp_equal(result.permits.size(), rules_.is_numbered ? rules_.weight : 0) &&
                                   std::ranges::all_of(result.permits, [](std::int64_t number) { return number >= 0; });
    if (result.fence == 0 || !has_valid_permits)
        throw error(errc::protocol, "the grant has an invalid fencing token or permit numbers");
    return result;
}

std::optional<grant> permit_protocol::read_notification(std::string_view fence) const {
    if (rules_.is_numbered) return std::nullopt;  // Only the reply to an acquire has the permit numbers.
    if (is_semaphore()) return grant{};
    const auto number = parse_integer<std::uint64_t>(fence).value_or(0);
    return number == 0 ? std::nullopt : std::optional{grant{.fence = number}};
}

request permit_protocol::release(const holder_id& holder) const {
    const auto text = owner_text(holder, rules_.role);
    if (is_semaphore()) return scripts::semaphore_release.call(all_keys(), text, rules_.grace_period, rules_.limit);
    const auto& which = rules_.role == permit_role::upgrade ? scripts::shared_downgrade : scripts::shared_release;
    return which.call(all_keys(), text, rules_.grace_period);
}

// The scripts reach PTTL and ZCARD only if there are holders, so those permissions are checked separately.
// The last command loads the acquire script, because a retry after NOSCRIPT could reorder the first waiters.
request permit_protocol::probe(const token& nobody) const {
    auto commands = release(nobody);
    commands.add("PTTL", main_key()).add("ZCARD", main_key());
    if (rules_.role != permit_role::upgrade)
        commands.add_request(script::with_text(acquire_script().call({main_key()})));
    return commands;
}

std::optional<std::uint64_t> read_downgrade(const reply_view& received) {
    if (received.type() == reply_view::kind::integer && received.integer() == -1) return std::nullopt;
    const auto fence = parse_integer<std::uint64_t>(received.text());
    if (fence.value_or(0) == 0) throw error(errc::protocol, "the fencing token is not a positive integer");
    return fence;
}

request permit_protocol::extend(const holder_id& holder, milliseconds ttl) const {
    std::vector<std::string> owners;
    for (const auto role : possible_roles(holder))
        owners.push_back(owner_text(holder, role));
    return scripts::permits_extend.call({main_key()}, ttl, owners);
}

// The state outlives a lease by grace_period.
std::optional<milliseconds> permit_protocol::helper_renewal_interval() const noexcept {
    return rules_.grace_period / 2;
}

request permit_protocol::renew_helper_keys() const {
    return scripts::permits_renew_state.call({main_key(), state_key()}, rules_.grace_period, rules_.limit);
}

request permit_protocol::transfer(const holder_id& holder, const holder_id& successor, milliseconds ttl) const {
    std::vector<std::string> pairs;
    for (const auto role : possible_roles(holder))
        pairs.insert(pairs.end(), {owner_text(holder, role), owner_text(successor, role)});
    return scripts::permits_transfer.call({main_key(), state_key()}, rules_.grace_period, ttl, pairs);
}

request permit_protocol::adopt(const token& offered, const token& adopter) const {
    return scripts::semaphore_adopt.call({main_key(), state_key()},
                                         owner_text(holder_id::for_offer(offered), rules_.role),
                                         owner_text(adopter, rules_.role), rules_.grace_period, rules_.ttl);
}

request permit_protocol::set_limit(std::int64_t limit) const {
    return scripts::semaphore_set_limit.call(all_keys(), limit, rules_.grace_period);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
