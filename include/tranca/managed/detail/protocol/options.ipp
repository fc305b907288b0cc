#include <tranca/managed/options.hpp>

#include <fmt/format.h>

#include <tranca/detail/system/process_identity.hpp>
#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/lease_times.hpp>
#include <tranca/managed/detail/util/threads.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

const std::string& checked_label(const std::string& label) {
    if (label_in(label) != label) throw error(errc::invalid_argument, "label: must not contain a line feed");
    if (label.size() <= 200) return label;
    throw error(errc::invalid_argument, "label: must be at most 200 bytes, not " + std::to_string(label.size()));
}

struct default_label {
    std::string text = os::process_label();
};

const std::string& label_or_default(const std::string& label) {
    static const auto* const own = new per_process<default_label>;  // Leaked, because static guards use it at exit.
    return label.empty() ? own->get().text : label;
}

void require_replicas(const replicas& wanted, milliseconds ttl) {
    constexpr std::int64_t max_replicas = 1'000;
    if (wanted.count < 0 || wanted.count > max_replicas)
        reject_argument("replicas: count must be from 0 to {}, not {}", max_replicas, wanted.count);
    require_positive(wanted.within, "replicas: within");
    if (is_wanted(wanted) && wanted.within >= ttl)
        reject_argument("replicas: within ({} ms) must be less than ttl ({} ms)", wanted.within.count(), ttl.count());
}

lease_times::lease_times(const lease_options& options) : ttl_(options.ttl) {
    require_positive(options.ttl, "ttl");
    if (options.margin) {
        require_not_negative(*options.margin, "margin");
        const auto certain = ttl_ > expiry_precision ? ttl_ - expiry_precision : ttl_;
        // The first comparison is in milliseconds, because a huge margin would overflow the finer unit of the drift.
        if (*options.margin >= options.ttl || *options.margin >= certain - drift_allowance(ttl_))
            reject_argument("margin ({} ms) must be less than ttl ({} ms) minus 1 ms and 0.1% for clock drift",
                            options.margin->count(), options.ttl.count());
    }
    margin_ = options.margin ? clock::duration{*options.margin} : default_margin(options.ttl);
    require_not_negative(options.max_hold, "max_hold");
    max_hold_ = options.max_hold;
    renew_every_ = options.renew_every.value_or(options.ttl / 3);
    require_not_negative(renew_every_, "renew_every");
    const auto usable = options.ttl - std::chrono::ceil<milliseconds>(margin_);
    if (renew_every_ == milliseconds::zero() || renew_every_ < usable) return;
    if (options.renew_every)
        reject_argument("renew_every ({} ms) must be less than ttl - margin ({} ms)", renew_every_.count(),
                        usable.count());
    renew_every_ = usable / 2;  // With this margin, the default interval would outlast the lease.
}

error lease_times::late_grant(clock::duration took) const {
    return {errc::timeout, fmt::format("too little of the {} ms TTL was left when the reply arrived after {} ms",
                                       ttl_.count(), ceil_milliseconds(took).count())};
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
