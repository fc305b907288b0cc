#include "commands.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <map>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <tranca/detail/text.hpp>
#include <tranca/inspect.hpp>
#include <tranca/mutex.hpp>
#include <tranca/semaphore.hpp>
#include <tranca/shared_mutex.hpp>

namespace tranca::tool {

namespace {

using namespace std::chrono_literals;
using json = nlohmann::ordered_json;

std::string_view name_of(lock_state::kinds kind) {
    if (kind == lock_state::kinds::semaphore) return "semaphore";
    return kind == lock_state::kinds::shared_mutex ? "shared" : "mutex";
}

std::vector<lock_state> find(const client& redis, const report_options& options) {
    if (!options.pattern.empty()) return find_locks(redis, options.pattern);
    auto all = find_locks(redis, "lock:*");
    for (auto& each : find_locks(redis, "semaphore:*"))
        all.push_back(std::move(each));
    return all;
}

// Accepts a lock name or a full key. A key without a default prefix may be application data, so it must hold a tranca token.
lock_state find_one(const client& redis, const std::string& name) {
    bool is_prefixed = false;
    for (const std::string prefix : {"lock:", "semaphore:"}) {
        if (auto found = inspect(redis, prefix + name); found.held()) return found;
        is_prefixed |= name.starts_with(prefix);
    }
    try {
        auto found = inspect(redis, name);
        if (is_prefixed || (found.held() && found.holders.front().since)) return found;
    } catch (const error& failure) {
        if (is_prefixed || failure.reason() != errc::wrong_type) throw;
    }
    return {.name = name};
}

std::string expiry_text(const std::optional<milliseconds>& time) {
    if (!time) return "never expires";
    const auto tenths = time->count() / 100;
    return "expires in " + std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

json as_json(const lock_state& lock) {
    json made{{"name", lock.name}, {"kind", name_of(lock.kind)}, {"waiters", lock.waiters}};
    if (lock.limit) made["limit"] = *lock.limit;
    made["holders"] = json::array();
    for (const auto& each : lock.holders) {
        json holder{{"label", each.label}};
        if (each.since) holder["since"] = std::chrono::system_clock::to_time_t(*each.since);
        holder["expires_in_ms"] = each.remaining ? json(each.remaining->count()) : json();
        if (lock.kind == lock_state::kinds::semaphore) holder["permits"] = each.permits;
        if (lock.kind == lock_state::kinds::shared_mutex) holder["reader"] = each.mode == lock_mode::shared;
        made["holders"].push_back(std::move(holder));
    }
    return made;
}

// Names and labels need not be UTF-8.
std::string printed(const json& made) { return made.dump(2, ' ', false, json::error_handler_t::replace); }

std::string age_text(std::chrono::system_clock::time_point since) {
    const auto seconds = std::max<std::int64_t>(
        0, std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now() - since).count());
    if (seconds < 120) return std::to_string(seconds) + " s";
    return seconds < 7'200 ? std::to_string(seconds / 60) + " min" : std::to_string(seconds / 3'600) + " h";
}

// For example "web-1:4711, held for 42 s, expires in 8.2 s, reader".
std::string text_of(const lock_state& lock, const lock_holder& holder) {
    auto text = holder.label.empty() ? "not a tranca lock" : detail::printable(holder.label);
    if (holder.since) text += ", held for " + age_text(*holder.since);
    text += ", " + expiry_text(holder.remaining);
    if (holder.permits > 1) text += ", " + std::to_string(holder.permits) + " permits";
    if (lock.kind == lock_state::kinds::shared_mutex)
        text += holder.mode == lock_mode::shared ? ", reader" : ", writer";
    return text;
}

void print(const lock_state& lock) {
    std::cout << detail::printable(lock.name) << "  (" << name_of(lock.kind);
    if (lock.limit) std::cout << " of " << *lock.limit;
    std::cout << (lock.waiters ? ", others wait)\n" : ")\n");
    for (const auto& each : lock.holders)
        std::cout << "    " << text_of(lock, each) << '\n';
}

// Throws if the account lacks a right that a mutex, a semaphore or a shared_mutex needs.
void check_rights(const client& redis, const std::string& name) {
    static_cast<void>(mutex{redis, name}.try_acquire());
    static_cast<void>(semaphore{redis, name, 1}.try_acquire());
    static_cast<void>(shared_mutex{redis, name + ":shared"}.try_acquire());
}

}  // namespace

int list_locks(client& redis, const report_options& options) {
    const auto all = find(redis, options);
    if (options.is_json) {
        auto listed = json::array();
        for (const auto& each : all)
            listed.push_back(as_json(each));
        std::cout << printed(listed) << '\n';
        return success;
    }
    for (const auto& each : all)
        print(each);
    return success;
}

int show_lock(client& redis, const report_options& options) {
    const auto found = find_one(redis, options.pattern);
    if (options.is_json) std::cout << printed(as_json(found)) << '\n';
    else if (found.held()) print(found);
    else std::cout << options.pattern << " is free\n";
    return success;
}

int break_lock(client& redis, const report_options& options) {
    const auto found = find_one(redis, options.pattern);
    const auto matches = [&](const lock_holder& each) { return options.label.empty() || each.label == options.label; };
    const auto count = std::ranges::count_if(found.holders, matches);
    if (count == 0) {
        std::cerr << "tranca: " << options.pattern << " is not held\n";
        return found_problems;
    }
    if (count > 1) {
        std::cerr << "tranca: " << options.pattern << " has several holders; name one by --label:\n";
        for (const auto& each : found.holders)
            std::cerr << "    " << text_of(found, each) << '\n';
        return usage;
    }
    const auto& holder = *std::ranges::find_if(found.holders, matches);
    if (!options.skips_question && ::isatty(STDIN_FILENO) != 1) {
        std::cerr << "tranca: no terminal to confirm the release of " << found.name << "; use --yes\n";
        return usage;
    }
    if (!options.skips_question) {
        std::cout << found.name << " is held by " << text_of(found, holder)
                  << ".\nIts holder may be in the middle of its work. Take it away? [y/N] " << std::flush;
        std::string answer;
        std::getline(std::cin, answer);
        if (answer != "y" && answer != "Y" && answer != "yes") return found_problems;
    }
    const bool is_free = force_release(redis, found, holder);
    std::cout << found.name << (is_free ? " was taken from " : " was free already: ") << text_of(found, holder) << '\n';
    return is_free ? success : found_problems;
}

int watch_locks(client& redis, const report_options& options) {
    using holders = std::map<std::string, std::string>;  // by token
    holders known;
    bool was_reached = false;
    bool error_reported = false;
    for (;; std::this_thread::sleep_for(1s)) {
        holders now;
        try {
            for (const auto& lock : find(redis, options))
                for (const auto& each : lock.holders)
                    now[lock.name + each.token] =
                        detail::printable(lock.name) + "  " +
                        (each.label.empty() ? "another program" : detail::printable(each.label));
        } catch (const error& failure) {
            if (!was_reached) throw;
            if (!std::exchange(error_reported, true)) std::cerr << "tranca: " << failure.what() << '\n';
            continue;
        }
        was_reached = true;
        error_reported = false;
        for (const auto& [token, text] : known)
            if (!now.contains(token)) std::cout << "free   " << text << '\n';
        for (const auto& [token, text] : now)
            if (!known.contains(token)) std::cout << "taken  " << text << '\n';
        std::cout << std::flush;
        known.swap(now);
    }
}

int audit(client& redis, const report_options& options) {
    std::vector<std::string> problems;
    for (const auto& each : find(redis, options))
        if (each.never_expires())
            problems.push_back(each.name + " never expires: if its holder has crashed, it stays taken");
    const std::string memory{redis.command("INFO", "memory").text()};
    constexpr std::string_view field = "maxmemory_policy:";
    if (const auto start = memory.find(field); start != std::string::npos) {
        const auto policy = memory.substr(start + field.size(), memory.find('\r', start) - start - field.size());
        if (policy != "noeviction")
            problems.push_back("maxmemory-policy is " + policy +
                               ": the server may remove locks that are held; use noeviction");
    }
    try {
        check_rights(redis, "tranca-audit-" + std::to_string(::getpid()));
    } catch (const error& failure) {
        problems.emplace_back(failure.what());
    }
    if (options.is_json) std::cout << printed(json(problems)) << '\n';
    else
        for (const auto& each : problems)
            std::cout << each << '\n';
    return problems.empty() ? success : found_problems;
}

int print_metrics(client& redis, const report_options& options) {
    const auto all = find(redis, options);
    const auto print_all = [&](std::string_view name, std::string_view help, const auto& value) {
        std::cout << "# HELP " << name << ' ' << help << "\n# TYPE " << name << " gauge\n";
        for (const auto& lock : all) {
            std::string escaped;
            for (const char each : lock.name)
                escaped += each == '"' || each == '\\' ? std::string{'\\', each}
                           : each == '\n'              ? "\\n"
                                                       : std::string{each};
            std::cout << name << "{lock=\"" << escaped << "\",kind=\"" << name_of(lock.kind) << "\"} " << value(lock)
                      << '\n';
        }
    };
    print_all("tranca_lock_holders", "Who holds the lock now.",
              [](const lock_state& lock) { return lock.holders.size(); });
    print_all("tranca_lock_has_waiters", "1 if somebody waits for it.",
              [](const lock_state& lock) { return lock.waiters ? 1 : 0; });
    print_all("tranca_lock_never_expires", "1 if nothing but a release frees it.",
              [](const lock_state& lock) { return lock.never_expires() ? 1 : 0; });
    return success;
}

}  // namespace tranca::tool
