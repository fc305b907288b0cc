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

#include "lookup.hpp"
#include "text.hpp"

namespace tranca::tool {

namespace {

using namespace std::chrono_literals;
using json = nlohmann::ordered_json;

std::string_view name_of(lock_state::kind kind) {
    if (kind == lock_state::kind::semaphore) return "semaphore";
    if (kind == lock_state::kind::atomic_semaphore) return "atomic_semaphore";
    if (kind == lock_state::kind::book_semaphore) return "book_semaphore";
    return kind == lock_state::kind::shared_mutex ? "shared" : "mutex";
}

// Rounds up, because `break` prints the result as an upper bound.
std::string format_seconds(milliseconds time) {
    const auto tenths = (time.count() + 99) / 100;
    return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

std::string format_expiry(const std::optional<milliseconds>& time) {
    return time ? "expires in " + format_seconds(*time) : "never expires";
}

json as_json(const lock_state& lock) {
    json object{{"name", escape_unless_utf8(lock.name)}, {"kind", name_of(lock.type)}, {"waiters", lock.waiters}};
    if (lock.limit) object["limit"] = *lock.limit;
    object["holders"] = json::array();
    for (const auto& holder : lock.holders) {
        json entry{{"label", escape_unless_utf8(holder.label)}};
        if (holder.since) entry["since"] = std::chrono::system_clock::to_time_t(*holder.since);
        if (holder.refreshed) entry["refreshed"] = std::chrono::system_clock::to_time_t(*holder.refreshed);
        if (!is_book(lock)) entry["expires_in_ms"] = holder.remaining ? json(holder.remaining->count()) : json();
        if (lock.type == lock_state::kind::semaphore || lock.type == lock_state::kind::atomic_semaphore)
            entry["permits"] = holder.permits;
        if (lock.type == lock_state::kind::shared_mutex) entry["reader"] = holder.mode == lock_mode::shared;
        object["holders"].push_back(std::move(entry));
    }
    return object;
}

std::string format_json(const json& value) { return value.dump(2, ' ', true); }

std::string format_age(std::chrono::system_clock::time_point since) {
    const auto seconds = std::max<std::int64_t>(
        0, std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now() - since).count());
    if (seconds < 120) return std::to_string(seconds) + " s";
    return seconds < 7'200 ? std::to_string(seconds / 60) + " min" : std::to_string(seconds / 3'600) + " h";
}

// Returns a description such as "web-1:4711, requested 42 s ago, expires in 8.2 s, reader". The time of the grant
// is not stored in Redis, so the description must not claim how long the lock has been held.
std::string describe_holder(const lock_state& lock, const lock_holder& holder) {
    auto text = holder.label.empty() ? "not a tranca lock" : escape(holder.label);
    if (holder.since) text += ", requested " + format_age(*holder.since) + " ago";
    if (holder.refreshed) text += ", refreshed " + format_age(*holder.refreshed) + " ago";
    if (!is_book(lock)) text += ", " + format_expiry(holder.remaining);
    if (holder.permits > 1) text += ", " + std::to_string(holder.permits) + " permits";
    if (lock.type == lock_state::kind::shared_mutex) text += holder.mode == lock_mode::shared ? ", reader" : ", writer";
    return text;
}

void print(const lock_state& lock) {
    std::cout << escape(lock.name) << "  (" << name_of(lock.type);
    if (lock.limit) std::cout << " of " << *lock.limit;
    std::cout << (lock.waiters > 0 ? ", " + std::to_string(lock.waiters) + " waiting)\n" : ")\n");
    for (const auto& holder : lock.holders)
        std::cout << "    " << describe_holder(lock, holder) << '\n';
    if (is_book(lock))
        std::cout << (lock.held() ? "    (the limit and TTL are not stored, so these entries may have expired)\n"
                                  : "    (this key is the semaphore's counter, not a lock)\n");
}

std::string describe_unknown(const report_options& options) {
    return escape(unescape(options.pattern)) + " refers to data that tranca does not recognize";
}

void print_holders(const lock_state& lock, const std::vector<lock_holder>& holders) {
    for (const auto& holder : holders)
        std::cerr << "    " << describe_holder(lock, holder) << '\n';
}

bool confirm_break(const lock_state& lock, const std::vector<lock_holder>& holders) {
    std::cerr << escape(lock.name) << " is held by:\n";
    print_holders(lock, holders);
    std::cerr << "A holder may still be working. Force-release the lock? [y/N] ";
    std::string answer;
    std::getline(std::cin, answer);
    return answer == "y" || answer == "Y" || answer == "yes";
}

// Rereads the lease, because the holder may have renewed it during the confirmation prompt.
lock_holder with_current_lease(const client& redis, const lock_state& lock, const lock_holder& holder) {
    const auto holders = inspect(redis, lock.name).holders;
    const auto current = std::ranges::find(holders, holder.token, &lock_holder::token);
    return current != holders.end() ? *current : holder;
}

int release_holder(const client& redis, const lock_state& lock, const lock_holder& holder) {
    const bool was_held = force_release(redis, lock, holder);
    std::cout << escape(lock.name) << (was_held ? " was force-released from " : " was no longer held by ")
              << describe_holder(lock, holder) << '\n';
    if (!was_held) return found_problems;
    if (holder.since && holder.remaining)
        std::cout << "The holder keeps running until it checks its lock, which shows the loss within "
                  << format_seconds(*holder.remaining) << ".\n";
    else std::cout << "The holder may never detect the loss, and may keep running.\n";
    return success;
}

std::string metric_label(std::string_view name) {
    std::string label;
    for (const char byte : escape_unless_utf8(name)) {
        if (byte == '"' || byte == '\\') label += '\\';
        label += byte;
    }
    return label;
}

}  // namespace

std::string summarize_holders(const lock_state& lock) {
    constexpr std::size_t max_named = 3;
    std::string text;
    for (std::size_t i = 0; i < std::min(lock.holders.size(), max_named); ++i)
        text += (i == 0 ? "" : "; ") + describe_holder(lock, lock.holders[i]);
    if (lock.holders.size() > max_named) text += "; and " + std::to_string(lock.holders.size() - max_named) + " more";
    return text;
}

int list_locks(client& redis, const report_options& options) {
    const auto locks = matching_locks(redis, options);
    if (options.is_json) {
        auto array = json::array();
        for (const auto& lock : locks)
            array.push_back(as_json(lock));
        std::cout << format_json(array) << '\n';
        return success;
    }
    for (const auto& lock : locks)
        print(lock);
    return success;
}

int show_lock(client& redis, const report_options& options) {
    const auto lock = named_lock(redis, options);
    if (!lock && options.is_json) {
        const json unknown{{"name", escape_unless_utf8(unescape(options.pattern))},
                           {"kind", "unknown"},
                           {"waiters", 0},
                           {"holders", json::array()}};
        std::cout << format_json(unknown) << '\n';
    } else if (!lock) {
        std::cout << describe_unknown(options) << '\n';
    } else if (options.is_json) {
        std::cout << format_json(as_json(*lock)) << '\n';
    } else if (lock->held() || is_book(*lock)) {
        print(*lock);
    } else {
        std::cout << escape(lock->name) << " is free\n";
    }
    return success;
}

int break_lock(client& redis, const report_options& options) {
    const auto found = named_lock(redis, options);
    if (!found) {
        print_message(describe_unknown(options));
        return found_problems;
    }
    const auto& lock = *found;
    if (is_book(lock))
        throw book_semaphore_error(
            lock.name, "Breaking it could admit too many holders, and the next acquire removes expired entries anyway");
    auto selected = lock.holders;  // The threads of one process share its label, so several holders may remain.
    std::erase_if(selected, [label = unescape(options.label)](const lock_holder& holder) {
        return !label.empty() && holder.label != label;
    });
    if (selected.empty()) {
        print_message(escape(lock.name) + (lock.held() ? " has no holder with this label" : " is not held"));
        print_holders(lock, lock.holders);
        return found_problems;
    }
    if (selected.size() > 1 && options.label.empty()) {
        print_message(escape(lock.name) + " has several holders; select one with --label:");
        print_holders(lock, selected);
        return usage;
    }
    if (!options.skips_confirmation && ::isatty(STDIN_FILENO) != 1) {
        print_message("no terminal to confirm the release of " + escape(lock.name) + "; use --yes");
        return usage;
    }
    if (!options.skips_confirmation && !confirm_break(lock, selected)) {
        print_message("nothing was released");
        return found_problems;
    }
    bool has_released = false;
    for (const auto& holder : selected)
        if (release_holder(redis, lock, with_current_lease(redis, lock, holder)) == success) has_released = true;
    return has_released ? success : found_problems;
}

int watch_locks(client& redis, const report_options& options) {
    using holders = std::map<std::string, std::string>;  // Maps key + owner token to the line to print.
    holders known;
    bool has_reached_server = false;
    bool error_reported = false;
    for (;; std::this_thread::sleep_for(1s)) {
        holders now;
        try {
            for (const auto& lock : matching_locks(redis, options))
                for (const auto& holder : lock.holders)
                    now[lock.name + holder.token] =
                        escape(lock.name) + "  " + (holder.label.empty() ? "another program" : escape(holder.label));
        } catch (const error& failure) {
            if (!has_reached_server) throw;
            if (!std::exchange(error_reported, true)) print_message(failure.what());
            continue;
        }
        has_reached_server = true;
        error_reported = false;
        for (const auto& [token, text] : known)
            if (!now.contains(token)) std::cout << "free   " << text << '\n';
        for (const auto& [token, text] : now)
            if (!known.contains(token)) std::cout << "taken  " << text << '\n';
        if (!std::cout.flush()) return cannot_write;
        known.swap(now);
    }
}

int print_metrics(client& redis, const report_options& options) {
    const auto locks = matching_locks(redis, options);
    const auto print_all = [&](std::string_view name, std::string_view help, const auto& value) {
        std::cout << "# HELP " << name << ' ' << help << "\n# TYPE " << name << " gauge\n";
        for (const auto& lock : locks)
            std::cout << name << "{lock=\"" << metric_label(lock.name) << "\",kind=\"" << name_of(lock.type) << "\"} "
                      << value(lock) << '\n';
    };
    print_all("tranca_lock_holders", "Number of current holders of the lock.",
              [](const lock_state& lock) { return lock.holders.size(); });
    print_all("tranca_lock_waiters", "Number of waiters queued for the lock.",
              [](const lock_state& lock) { return lock.waiters; });
    print_all("tranca_lock_never_expires", "1 if the lock has no TTL, otherwise 0.",
              [](const lock_state& lock) { return lock.never_expires() ? 1 : 0; });
    return success;
}

}  // namespace tranca::tool
