#include <tranca/error.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <new>
#include <optional>
#include <utility>

#include <tranca/detail/protocol/failure.hpp>
#include <tranca/detail/protocol/text.hpp>

namespace tranca::inline v1 {

namespace {

using detail::remedy;

// What the library knows of a kind of error: one row each.
struct meaning {
    errc code;
    std::string_view first_word;  // of the server's reply, if it has one of its own
    const char* text;
    remedy what = remedy::give_up;
    bool is_server_state = false;
};

using namespace std::string_view_literals;
using namespace std::chrono_literals;
constexpr bool server_state = true;

constexpr std::array meanings{
    meaning{errc::invalid_argument, "", "invalid argument"},
    meaning{errc::invalid_url, "", "invalid URL"},
    meaning{errc::connect_failed, "", "cannot connect", remedy::reconnect},
    meaning{errc::tls_failed, "", "no TLS session"},
    meaning{errc::timeout, "", "no reply in time", remedy::reconnect},
    meaning{errc::connection_lost, "", "connection lost", remedy::reconnect},
    meaning{errc::protocol, "", "unexpected reply"},
    meaning{errc::authentication, "NOAUTH", "authentication failed"},
    meaning{errc::no_permission, "NOPERM", "permission denied by the server"},
    meaning{errc::wrong_type, "WRONGTYPE", "the key holds another type of value"},
    meaning{errc::out_of_memory, "OOM", "the server is out of memory", remedy::ask_again, server_state},
    meaning{errc::read_only, "READONLY", "the server is a read-only replica", remedy::reconnect, server_state},
    meaning{errc::loading, "LOADING", "the server is loading its data", remedy::ask_again, server_state},
    meaning{errc::busy_script, "BUSY", "the server is busy with a script", remedy::ask_again, server_state},
    meaning{errc::try_again, "TRYAGAIN", "the server asks to try again", remedy::ask_again, server_state},
    meaning{errc::cluster_down, "CLUSTERDOWN", "the cluster is down", remedy::reconnect, server_state},
    meaning{errc::master_down, "MASTERDOWN", "the replica has lost its master", remedy::reconnect, server_state},
    meaning{errc::no_replicas, "NOREPLICAS", "the server has too few replicas", remedy::ask_again, server_state},
    meaning{errc::misconf, "MISCONF", "the server cannot write to its disk", remedy::ask_again, server_state},
    meaning{errc::moved, "MOVED", "the key lives on another cluster node", remedy::redirect},
    meaning{errc::ask, "ASK", "the key is moving to another cluster node", remedy::redirect},
    meaning{errc::no_script, "NOSCRIPT", "the server does not keep the script", remedy::send_script},
    meaning{errc::unblocked, "UNBLOCKED", "the server changed its role during the wait", remedy::reconnect,
            server_state},
    meaning{errc::max_clients, "", "the server has too many clients", remedy::reconnect, server_state},
    meaning{errc::server, "", "the server replied with an error"},
    meaning{errc::unavailable, "", "the server or a proxy is unavailable", remedy::ask_again, server_state},
    meaning{errc::stopped, "", "stopped"},
    meaning{errc::lease_lost, "", "the lease was lost"},
    meaning{errc::limit_differs, "", "another limit is recorded"},
    meaning{errc::forked, "", "belongs to the parent process"},
    meaning{errc::no_resources, "", "no thread or descriptor is left", remedy::ask_again},
    meaning{errc::too_few_replicas, "", "too few replicas acknowledged it"},
    meaning{errc::unknown_master, "", "no sentinel knows the master"},
};

const meaning& meaning_of(errc code) noexcept {
    static constexpr meaning unknown{errc{}, "", "unknown error"};
    const auto entry = std::ranges::find(meanings, code, &meaning::code);
    return entry == meanings.end() ? unknown : *entry;
}

// std::system_error appends the code's message. Remove it from the text, so that what() does not have it twice.
std::string without_code_message(errc code, std::string text) {
    const auto ending = std::string{": "} + meaning_of(code).text;
    if (text.ends_with(ending)) text.resize(text.size() - ending.size());
    return text;
}

error_kind kind_of(errc code) noexcept {
    switch (code) {
    case errc::invalid_argument:
    case errc::invalid_url:
    case errc::forked: return error_kind::invalid_use;
    case errc::tls_failed:
    case errc::authentication:
    case errc::no_permission:
    case errc::wrong_type:
    case errc::limit_differs:
    case errc::unknown_master: return error_kind::misconfigured;
    case errc::lease_lost: return error_kind::lease_lost;
    case errc::stopped: return error_kind::stopped;
    case errc::too_few_replicas: return error_kind::temporary;  // the library leaves this retry to its caller
    default: return detail::is_final(code) ? error_kind::unexpected : error_kind::temporary;
    }
}

class kind_category final : public std::error_category {
public:
    const char* name() const noexcept override { return "tranca kind"; }
    std::string message(int value) const override {
        constexpr std::array texts{"temporary", "invalid use", "misconfigured", "lease lost", "stopped", "unexpected"};
        return value >= 1 && value <= std::ssize(texts) ? texts[static_cast<std::size_t>(value - 1)] : "unknown";
    }
};

// Never destroyed: errors outlive static objects, and a static client may still make some.
template <class Category>
const Category& lasting_instance() noexcept {
    alignas(Category) static std::array<std::byte, sizeof(Category)> storage;
    static const auto* const instance = new (storage.data()) Category;
    return *instance;
}

class category final : public std::error_category {
public:
    const char* name() const noexcept override { return "tranca"; }
    std::string message(int value) const override { return meaning_of(static_cast<errc>(value)).text; }
    std::error_condition default_error_condition(int value) const noexcept override {
        return make_error_condition(kind_of(static_cast<errc>(value)));
    }
};

// These errors all begin with "ERR", so only their text identifies them.
constexpr std::array phrases{
    std::pair{"max number of clients"sv, errc::max_clients},
    std::pair{"max concurrent connections"sv, errc::max_clients},
    std::pair{"invalid password"sv, errc::authentication},
    std::pair{"without any password configured"sv, errc::authentication},
    std::pair{"no password is set"sv, errc::authentication},
    std::pair{detail::script_aborted_by_migration, errc::try_again},
    // A command refused inside a script: "The user executing the script can't run this command or subcommand" up to
    // Redis 7.0, "ACL failure in script: No permissions to access a key" from 7.2 on and of Valkey.
    std::pair{"user executing the script can't"sv, errc::no_permission},
    std::pair{"ERR ACL failure in script: "sv, errc::no_permission},
};

// Error replies that a retry cannot change: about commands, arguments, settings, and a script's own errors.
// Any other text may be a proxy's way to say that its server is away.
constexpr std::array final_phrases{
    "unknown command"sv,  "unknown subcommand"sv, "unsupported"sv,    "not supported"sv,
    "not allowed"sv,      "disabled"sv,           "syntax"sv,         "wrong number of"sv,
    "not an integer"sv,   "not a valid"sv,        "out of range"sv,   "err invalid"sv,
    "invalid request"sv,  "protocol error"sv,     "script"sv,         "crossslot"sv,
    "equal or smaller"sv, "must be greater"sv,    "cannot be used"sv, "overflow"sv,
    "execabort"sv,        "exhausted the last"sv};

errc final_or_unavailable(std::string_view text) noexcept {
    const auto is_in_text = [&](std::string_view phrase) { return detail::contains_in_any_case(text, phrase); };
    return std::ranges::any_of(final_phrases, is_in_text) ? errc::server : errc::unavailable;
}

std::optional<errc> code_of_first_word(std::string_view text) noexcept {
    const auto first_word = text.substr(0, text.find(' '));
    if (first_word == "WRONGPASS" || first_word == "DENIED") return errc::authentication;
    const auto entry = std::ranges::find(meanings, first_word, &meaning::first_word);
    return entry == meanings.end() || first_word.empty() ? std::nullopt : std::optional{entry->code};
}

// Error replies that wrap another error: "ERR Error running script (...): @user_script:1: -OOM ...",
// "EXECABORT Transaction discarded because of: OOM ...".
bool wraps_another_reply(std::string_view text) noexcept {
    return text.starts_with("ERR Error running script") || text.starts_with("@user_script") ||
           text.starts_with("EXECABORT");
}

}  // namespace

const std::error_category& error_category() noexcept { return lasting_instance<category>(); }

std::error_code make_error_code(errc code) noexcept { return {static_cast<int>(code), error_category()}; }

std::error_condition make_error_condition(error_kind kind) noexcept {
    return {static_cast<int>(kind), lasting_instance<kind_category>()};
}

bool operator==(const std::error_code& code, error_kind kind) noexcept {
    return std::string_view{code.category().name()} == "tranca" && kind_of(static_cast<errc>(code.value())) == kind;
}

bool detail::is_server_state(errc reason) noexcept { return meaning_of(reason).is_server_state; }

remedy detail::remedy_for(errc reason) noexcept { return meaning_of(reason).what; }

milliseconds detail::retry_delay(errc reason, unsigned earlier_failures) noexcept {
    const bool is_migration = reason == errc::try_again || is_redirect(reason);
    return (is_migration ? 10ms : 20ms) * (1U << std::min(earlier_failures, 5U));
}

std::optional<clock::time_point> detail::retry_policy::on_failure(errc reason, bool was_reached,
                                                                  clock::time_point now) noexcept {
    const bool may_retry_at_once = failures++ < servers;
    if (is_final(reason)) return std::nullopt;
    if (may_retry_at_once && (may_be_stale(reason) || is_redirect(reason))) return now;
    if (deadline == clock::time_point::max() ? !was_reached : now >= deadline) return std::nullopt;
    return std::min(deadline, now + retry_delay(reason, failures - 1));
}

error::error(errc code, const std::string& text, effect outcome)
    : std::system_error(make_error_code(code), without_code_message(code, text)),
      text_(std::make_shared<const std::string>(without_code_message(code, text))),
      outcome_(outcome) {}

bool error::temporary() const noexcept { return code() == error_kind::temporary; }

errc detail::classify_error_reply(std::string_view reply_text) noexcept {
    if (const auto code = code_of_first_word(reply_text)) return *code;
    if (reply_text == "ERR Invalid argument") return errc::unavailable;  // twemproxy, for LOADING, BUSY and OOM
    if (reply_text.starts_with("ERR unknown")) return errc::server;      // the rest quotes the caller's command
    for (const auto& [phrase, code] : phrases)
        if (reply_text.find(phrase) != std::string_view::npos) return code;
    if (!wraps_another_reply(reply_text)) return final_or_unavailable(reply_text);
    constexpr auto separator = ": "sv;
    for (auto at = reply_text.find(separator); at != std::string_view::npos; at = reply_text.find(separator, at + 1)) {
        auto inner = reply_text.substr(at + separator.size());
        if (inner.starts_with('-')) inner.remove_prefix(1);
        if (const auto code = code_of_first_word(inner)) return *code;
    }
    return errc::server;
}

}  // namespace tranca::inline v1
