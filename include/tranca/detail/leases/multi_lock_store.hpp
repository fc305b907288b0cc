#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/detail/leases/server_store.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Sorts the names of a multi_lock and removes duplicates. Throws errc::invalid_argument for too few or too many.
[[nodiscard]] inline std::vector<std::string> distinct_names(std::vector<std::string> names) {
    constexpr std::size_t max_names = 100;  // A script blocks the server while it runs.
    std::sort(names.begin(), names.end());
    names.erase(std::unique(names.begin(), names.end()), names.end());
    if (names.empty() || names.size() > max_names)
        throw error(errc::invalid_argument,
                    "a multi_lock needs from 1 to 100 names, not " + std::to_string(names.size()));
    return names;
}

/// The string keys of a multi_lock, which all hold the same owner token. The scripts read the keys with pcall, so that
/// a key of the wrong type counts as having another owner. An error would keep the remaining keys from being released.
class multi_lock_store final : public server_store {
public:
    multi_lock_store(const connection& server, const std::vector<std::string>& names, const lock_options& options)
        : server_store(server, keys_for(options.prefix, names), lease_terms{options.ttl, options.margin}) {}

    // The script deletes the keys that still contain `owner`. It returns -1 if any key has another owner, otherwise 0
    // if any key is missing, and otherwise 1.
    arguments release_command(const std::string& owner) const override {
        constexpr std::string_view check_and_delete_each = R"lua(
local result = 1
for _, key in ipairs(KEYS) do
  local owner = redis.pcall('GET', key)
  if owner and owner ~= ARGV[1] then result = -1 else result = math.min(result, redis.call('DEL', key)) end
end
return result
)lua";
        return eval(check_and_delete_each, owner);
    }

    arguments extend_command(const std::string& owner) const override {
        constexpr std::string_view check_and_expire_all = R"lua(
for _, key in ipairs(KEYS) do
  local owner = redis.pcall('GET', key)
  if not owner then return 0 end
  if owner ~= ARGV[1] then return -1 end
end
for _, key in ipairs(KEYS) do redis.call('PEXPIRE', key, ARGV[2]) end
return 1
)lua";
        return eval(check_and_expire_all, owner);
    }

    release_permissions permissions() const noexcept override { return release_permissions::multi_lock; }

    /// Returns the command that runs `script` on all keys, with the owner token and the TTL as its arguments.
    [[nodiscard]] arguments eval(std::string_view script, const std::string& owner) const {
        arguments command{"EVAL", script, keys.size()};
        command.insert(command.end(), keys.begin(), keys.end());
        command.insert(command.end(), {owner, ttl_ms});
        return command;
    }

private:
    [[nodiscard]] static std::vector<std::string> keys_for(std::string_view prefix, std::vector<std::string> names) {
        for (auto& name : names)
            name = checked_key(prefix, name);
        return names;
    }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
