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

    [[nodiscard]] lease_options lease() const { return {.ttl = ttl, .margin = margin, .renew_every = renew_every}; }
};

/// Returns settings for a lease that expires after one second because it is not renewed.
[[nodiscard]] inline lock_settings expiring(const std::string& name = "thing") {
    return {.name = name, .ttl = 1s, .renew_every = 0ms};
}

/// How a primitive stores its holders.
enum class holder_format {
    text,     // A string with the owner token and an optional label.
    permits,  // A sorted set of "<token>|<weight>|<label>", scored by expiry in milliseconds of server time.
    sides,    // Like permits, with "<token>|r|<label>" for a reader and "<token>|w|<label>" for a writer.
};

/// The commands by which a test recognizes the steps of an attempt.
struct attempt_commands {
    std::string first;  // Runs once per attempt and key. Spelled as in INFO commandstats.
    std::string grant;  // Makes the client a holder.

    /// Matches the `grant` command of the next attempt.
    [[nodiscard]] command_match next_grant() const { return nth(1, named(grant)); }
};

struct primitive_under_test {
    // A factory takes one client per master.
    using factory = std::function<acquirable(std::span<const client>, const lock_settings&)>;

    std::string title;
    std::string prefix{};  // The key prefix.
    holder_format format;
    attempt_commands commands;
    factory make;
    factory make_rival{make};        // Creates a lock that conflicts with this one.
    bool has_limit{false};           // Whether lock_settings::limit applies.
    bool has_bounded_holders{true};  // Whether the number of holders is bounded, which is false for readers.
    bool is_sample{false};           // Whether INSTANTIATE_FOR_SAMPLE includes this primitive.
    bool is_adopted{false};          // Whether each acquire is followed by hand_off() and adopt().
    bool acquires_on_calling_thread{true};
    std::int64_t key_count{1};  // The number of names that it locks.
    std::size_t master_count{1};

    [[nodiscard]] std::string key_of(const std::string& name) const { return prefix + name; }
    /// Returns whether a release can tell that another owner holds the lock.
    [[nodiscard]] bool detects_other_owners() const { return format == holder_format::text; }

    [[nodiscard]] std::int64_t holders(raw_client& raw, const std::string& name) const;
    // Returns the owner token of the first holder.
    [[nodiscard]] std::string owner(raw_client& raw, const std::string& name) const;
    [[nodiscard]] std::int64_t milliseconds_left(raw_client& raw, const std::string& name) const;
    void expire(raw_client& raw, const std::string& name) const;  // Expires the lease of every holder.
    void occupy(raw_client& raw, const std::string& name) const;  // Makes "foreign" the only holder.

    friend std::ostream& operator<<(std::ostream& out, const primitive_under_test& subject) {
        return out << subject.title;
    }
};

/// Returns every primitive that the contract tests cover.
[[nodiscard]] const std::vector<primitive_under_test>& all_primitives();
[[nodiscard]] std::vector<primitive_under_test> primitives_where(bool (*is_chosen)(const primitive_under_test&));

}  // namespace tranca::testing
