#pragma once

// The properties of each error code, and the standard error categories that expose them.

#include <array>
#include <cstddef>
#include <new>
#include <string>
#include <string_view>

#include <tranca/detail/util/strings.hpp>
#include <tranca/errc.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The action that can recover from an error.
enum class remedy {
    retry,      ///< The server is in a temporary state.
    reconnect,  ///< The connection or its server is gone.
    /// Another Cluster node has the key. kind_of() counts errc::moved and errc::ask as temporary, but a real redirect
    /// is not thrown with these codes: either the session follows it, or hiredis::to_error() makes it errc::server.
    redirect,
    give_up,  ///< A retry cannot help.
};

struct error_traits {
    errc code;
    std::string_view first_word;  ///< The prefix of the server's error reply, or empty if no prefix identifies it.
    const char* text;
    remedy recovery = remedy::give_up;
};

inline constexpr std::array error_table{
    error_traits{errc::invalid_argument, "", "invalid argument"},
    error_traits{errc::invalid_url, "", "invalid URL"},
    error_traits{errc::connect_failed, "", "cannot connect", remedy::reconnect},
    error_traits{errc::tls_failed, "", "cannot establish a TLS session"},
    error_traits{errc::timeout, "", "no reply in time", remedy::reconnect},
    error_traits{errc::connection_lost, "", "connection lost", remedy::reconnect},
    error_traits{errc::protocol, "", "unexpected reply"},
    error_traits{errc::authentication, "NOAUTH", "authentication failed"},
    error_traits{errc::no_permission, "NOPERM", "permission denied by the server"},
    error_traits{errc::wrong_type, "WRONGTYPE", "the key holds another type of value"},
    error_traits{errc::out_of_memory, "OOM", "the server is out of memory", remedy::retry},
    error_traits{errc::read_only, "READONLY", "the server is a read-only replica", remedy::reconnect},
    error_traits{errc::loading, "LOADING", "the server is loading its data", remedy::retry},
    error_traits{errc::busy_script, "BUSY", "the server is busy with a script", remedy::retry},
    error_traits{errc::try_again, "TRYAGAIN", "the command must be retried", remedy::retry},
    error_traits{errc::cluster_down, "CLUSTERDOWN", "the cluster is down", remedy::reconnect},
    error_traits{errc::master_down, "MASTERDOWN", "the replica has lost its master", remedy::reconnect},
    error_traits{errc::no_replicas, "NOREPLICAS", "the server has too few replicas", remedy::retry},
    error_traits{errc::misconf, "MISCONF", "the server cannot write to its disk", remedy::retry},
    error_traits{errc::moved, "MOVED", "the key belongs to another cluster node", remedy::redirect},
    error_traits{errc::ask, "ASK", "the key is moving to another cluster node", remedy::redirect},
    error_traits{errc::no_script, "NOSCRIPT", "the script is not in the server's cache"},
    error_traits{errc::unblocked, "UNBLOCKED", "the server changed its role during the wait", remedy::reconnect},
    error_traits{errc::max_clients, "", "the server has too many clients", remedy::reconnect},
    error_traits{errc::server, "", "the server replied with an error"},
    error_traits{errc::unavailable, "", "the server or a proxy is unavailable", remedy::retry},
    error_traits{errc::stopped, "", "stopped"},
    error_traits{errc::lease_lost, "", "the lease was lost"},
    error_traits{errc::forked, "", "belongs to the parent process"},
    error_traits{errc::no_resources, "", "out of threads, file descriptors or memory", remedy::retry},
    error_traits{errc::unknown_master, "", "no sentinel knows the master"},
};

[[nodiscard]] inline error_traits traits_of(errc code) noexcept {
    for (const auto& entry : error_table)
        if (entry.code == code) return entry;
    return {errc{}, "", "unknown error"};
}

[[nodiscard]] inline remedy remedy_for(errc reason) noexcept { return traits_of(reason).recovery; }

[[nodiscard]] inline bool is_permanent(errc reason) noexcept { return remedy_for(reason) == remedy::give_up; }

[[nodiscard]] inline error_kind kind_of(errc code) noexcept {
    switch (code) {
    case errc::invalid_argument:
    case errc::invalid_url:
    case errc::forked: return error_kind::invalid_use;
    case errc::tls_failed:
    case errc::authentication:
    case errc::no_permission:
    case errc::wrong_type:
    case errc::unknown_master: return error_kind::misconfigured;
    case errc::lease_lost: return error_kind::lease_lost;
    case errc::stopped: return error_kind::stopped;
    default: return is_permanent(code) ? error_kind::unexpected : error_kind::temporary;
    }
}

/// Removes the code's message from the end of `text`, because std::system_error appends it again.
[[nodiscard]] inline std::string without_code_message(errc code, std::string text) {
    const auto ending = std::string{": "} + traits_of(code).text;
    if (ends_with(text, ending)) text.resize(text.size() - ending.size());
    return text;
}

class kind_category final : public std::error_category {
public:
    const char* name() const noexcept override { return "tranca kind"; }
    std::string message(int value) const override {
        constexpr std::array texts{"temporary", "invalid use", "misconfigured", "lease lost", "stopped", "unexpected"};
        return value >= 1 && value <= static_cast<int>(texts.size()) ? texts[static_cast<std::size_t>(value - 1)]
                                                                     : "unknown";
    }
};

// Returns an instance that is never destroyed, because errors can be created and used during static destruction.
template <class Category, class... Arguments>
const Category& immortal_instance(const Arguments&... arguments) noexcept {
    alignas(Category) static std::array<std::byte, sizeof(Category)> storage;
    static const auto* const instance = new (storage.data()) Category(arguments...);
    return *instance;
}

class errc_category final : public std::error_category {
public:
    explicit errc_category(const std::error_category& kinds) noexcept : kinds_(kinds) {}

    const char* name() const noexcept override { return "tranca"; }
    std::string message(int value) const override { return traits_of(static_cast<errc>(value)).text; }
    std::error_condition default_error_condition(int value) const noexcept override {
        return {static_cast<int>(kind_of(static_cast<errc>(value))), kinds_};
    }

private:
    const std::error_category& kinds_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
