// Describes each primitive that the contract tests cover: how to create it, and how it stores its holders in Redis.
//
//     for (const auto& each : all_primitives()) { auto held = each.make(clients, {.name = "thing"}).acquire(); ... }
//
// To cover another primitive, add an entry to primitives.cpp.
#pragma once

namespace tranca::testing {

/// The options of make(). The lease has the library's defaults.
struct lock_settings {
    std::string name{"thing"};
    milliseconds ttl{lease_options{}.ttl};
    std::int64_t limit{1};
    std::optional<milliseconds> margin{};
    std::optional<milliseconds> renew_every{};

    [[nodiscard]] lease_options lease() const { return {.ttl = ttl, .renew_every = renew_every, .margin = margin}; }
};

/// For a test that must see a lease end: it lasts a second, and is not renewed.
[[nodiscard]] inline lock_settings expiring(const std::string& name = "thing") {
    return {.name = name, .ttl = 1s, .renew_every = 0ms};
}

/// How a primitive stores its holders.
enum class holder_format {
    text,     // a string: the token, and perhaps a label
    permits,  // a sorted set of "<token>|<weight>|<label>" by the end of each lease, in ms of the server's clock
    sides,    // the same, but "<token>|r|<label>" for a reader and "<token>|w|<label>" for a writer
};

/// The commands by which a test recognizes the steps of an attempt.
struct attempt_commands {
    std::string first;  // sent once for each attempt and key, as commandstats names it
    std::string grant;  // makes the client a holder

    /// Matches that command of the next attempt.
    [[nodiscard]] command_match next_grant() const { return nth(1, named(grant)); }
};

struct primitive_under_test {
    using maker = std::function<acquirable(std::span<const client>, const lock_settings&)>;  // a client for each master

    std::string title;
    std::string prefix{};  // of its key
    holder_format format;
    attempt_commands commands;
    maker make;
    maker make_rival{make};  // what a holder of it keeps out
    bool has_limit{false};   // admits one, whatever the lock_settings says
    bool is_exact{true};     // never more holders than allowed, whatever the interleaving
    bool is_sample{false};   // one of the few that cover all ways to acquire; see OVER_SAMPLE
    bool is_adopted{false};  // an acquire is followed by hand_off() and adopt()
    bool acquires_on_calling_thread{true};
    std::int64_t key_count{1};  // how many names it locks
    std::size_t master_count{1};

    [[nodiscard]] std::string key_of(const std::string& name) const { return prefix + name; }
    /// Can a release see that the lock is another owner's?
    [[nodiscard]] bool recognizes_others() const { return format == holder_format::text; }

    [[nodiscard]] std::int64_t holders(raw_client& raw, const std::string& name) const;
    [[nodiscard]] std::string owner(raw_client& raw, const std::string& name) const;  // the token of the first of them
    [[nodiscard]] std::int64_t milliseconds_left(raw_client& raw, const std::string& name) const;
    void expire(raw_client& raw, const std::string& name) const;  // as if the time of every holder were over
    void occupy(raw_client& raw, const std::string& name) const;  // "foreign" is now the only holder

    friend std::ostream& operator<<(std::ostream& out, const primitive_under_test& subject) {
        return out << subject.title;
    }
};

/// Every primitive that keeps the contract.
[[nodiscard]] const std::vector<primitive_under_test>& all_primitives();
[[nodiscard]] std::vector<primitive_under_test> primitives_where(bool (*is_chosen)(const primitive_under_test&));

}  // namespace tranca::testing
