#include <tranca/managed/detail/protocol/mutex_protocol.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

std::string mutex_protocol::value_for(const holder_id& holder) const {
    const auto label = holder.label(label_);
    std::string value;
    value.reserve(token::size + 1 + label.size());
    value.append(holder.owner.text()).append("-").append(label);
    return value;
}

request mutex_protocol::acquire(const token& owner, const std::optional<ticket>& waiting) const {
    const auto& which = scripts::mutex_acquire;
    if (!waiting) return which.call(all_keys(), value_for(owner), ttl_, fence_ttl_);
    return which.call(all_keys(), value_for(owner), ttl_, fence_ttl_, waiting->stamp, waiting->channel);
}

request mutex_protocol::acquire_fast(const token& owner) const {
    request commands{"SET", name(), value_for(owner), "NX", "PX", ttl_};
    if (!has_fences()) return commands;
    const auto fences = state_key();
    commands.add("XADD", fences, "MAXLEN", "0", "*", "f", "1").add("PEXPIRE", fences, fence_ttl_);
    return commands;
}

acquire_result mutex_protocol::read(std::span<const owned_reply> replies) const {
    const auto& first = replies.front();
    const bool is_single_reply = replies.size() == 1;  // From the script, or from SET if fencing is off.
    if (is_single_reply && first.type() == reply_view::kind::array) return read_busy_reply(first);
    if (is_single_reply && has_fences()) return grant{.fence = required_fence_of(first.text())};
    if (!was_set(first)) return busy_reply{};
    if (!has_fences()) return grant{};
    const auto fence = fence_of(replies[1].text());
    if (fence == 0) return missing_fence{};
    return grant{.fence = fence};
}

std::optional<grant> mutex_protocol::read_notification(std::string_view fence) const try {
    return has_fences() ? grant{.fence = required_fence_of(fence)} : grant{};
} catch (const error&) {
    return std::nullopt;
}

request mutex_protocol::release(const holder_id& holder) const {
    return scripts::mutex_release.call(all_keys(), value_for(holder));
}

request mutex_protocol::extend(const holder_id& holder, milliseconds ttl) const {
    return scripts::mutex_extend.call({main_key()}, ttl, value_for(holder));
}

request mutex_protocol::confirm(const token& owner) const {
    return scripts::mutex_confirm.call({main_key(), state_key()}, value_for(owner), ttl_, fence_ttl_);
}

// Only a quorum passes the queue's keys, because a request with several keys fails while a hash slot migrates.
request mutex_protocol::transfer(const holder_id& holder, const holder_id& successor, milliseconds ttl) const {
    const auto keys = std::span{all_keys()}.first(is_quorum_ ? 3 : 1);
    return scripts::mutex_transfer.call(keys, value_for(holder), value_for(successor), ttl);
}

request mutex_protocol::adopt(const token& offered, const token& adopter) const {
    return scripts::mutex_adopt.call({main_key(), state_key()}, value_for(holder_id::for_offer(offered)),
                                     value_for(adopter), ttl_, fence_ttl_);
}

// The probe uses a key that is never held, because the script could otherwise return before DEL and leave that
// permission unchecked. A renewal reaches PTTL and PEXPIRE only for a held lock, so those are checked separately.
// The last command loads the acquire script.
request mutex_protocol::probe(const token& nobody) const {
    const auto unused = helper_key(main_key(), "probe");
    auto commands = scripts::mutex_release.call({unused, unused, unused, unused}, value_for(nobody));
    commands.add("PTTL", unused).add("PEXPIRE", unused, 1);
    commands.add_request(script::with_text(scripts::mutex_acquire.call({unused})));
    return commands;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
