#include "verify/interleave/search.hpp"

#include <fmt/format.h>

#include "support/deadline.hpp"
#include "support/seed.hpp"

namespace tranca::interleave {

namespace {

// A strategy for choosing the schedules to run.
class walks {
public:
    virtual ~walks() = default;
    [[nodiscard]] virtual std::size_t choose(const choices& possible) = 0;
    [[nodiscard]] virtual bool advance() { return true; }  // returns false if no schedule is left
    [[nodiscard]] virtual std::optional<std::string> divergence() const { return std::nullopt; }
    [[nodiscard]] virtual bool is_exhausted() const { return false; }
};

class random_walks final : public walks {
public:
    explicit random_walks(std::uint64_t seed) : random_(seed) {}
    // Faults are eligible in only one of eight steps, because otherwise the budget would be spent at the start.
    std::size_t choose(const choices& possible) override {
        const auto steps = static_cast<std::size_t>(std::ranges::count(possible, false, &choice::is_fault));
        return random_() % (random_() % 8 == 0 ? possible.size() : steps);
    }

private:
    std::mt19937_64 random_;
};

// A depth-first search of the tree of choices. Each walk repeats a prefix of the previous one and then branches off.
class all_walks final : public walks {
public:
    std::size_t choose(const choices& possible) override {
        if (depth_ == path_.size()) path_.push_back({0, possible});
        const auto& here = path_[depth_++];
        if (here.possible != possible && !divergence_)
            divergence_ = fmt::format("nondeterminism at step {}: the choices were '{}' and are now '{}'", depth_,
                                      text(here.possible), text(possible));
        return std::min(here.index, possible.size() - 1);
    }

    bool advance() override {
        depth_ = 0;
        while (!path_.empty() && path_.back().index + 1 == path_.back().possible.size())
            path_.pop_back();
        is_exhausted_ = path_.empty();
        if (!is_exhausted_) ++path_.back().index;
        return !is_exhausted_;
    }

    std::optional<std::string> divergence() const override { return divergence_; }
    bool is_exhausted() const override { return is_exhausted_; }

private:
    struct fork {
        std::size_t index;
        choices possible;
    };

    std::vector<fork> path_;
    std::size_t depth_ = 0;
    std::optional<std::string> divergence_;  // set if the same prefix led to different choices
    bool is_exhausted_ = false;
};

outcome replayed(scheduler& runner, const std::string& schedule) {
    std::istringstream words{schedule};
    return runner.run(
        [&](const choices& possible) -> std::size_t {
            std::string word;
            words >> word;
            const auto match = std::ranges::find(possible, word, [](const choice& next) { return text(next); });
            return match == possible.end() ? 0 : static_cast<std::size_t>(match - possible.begin());
        },
        true);
}

search_result report(const scenario& setup, search_result result, const testing::stopwatch& since_start) {
    const auto seconds = std::chrono::duration<double>{since_start.elapsed()}.count();
    std::cout << setup.name << ", " << setup.clients.size() << " clients: " << result.schedules << " schedules, "
              << (result.exhausted ? "all" : "a sample") << ", violation: " << result.violation.value_or("none") << " ("
              << static_cast<long>(static_cast<double>(result.schedules) / seconds) << "/s)\n";
    if (result.violation) std::cout << "  " << result.schedule << "\n" << result.picture;
    std::cout << std::flush;
    return result;
}

search_result search(testing::redis_server& server, const scenario& setup, std::uint64_t max_schedules, walks&& paths) {
    const testing::stopwatch since_start;
    scheduler runner{server, setup};
    search_result result;
    if (const char* const schedule = std::getenv("TRANCA_INTERLEAVE_REPLAY")) {
        const auto walk = replayed(runner, schedule);
        if (!walk.violation) std::cout << walk.picture;
        return report(setup, {1, false, walk.violation, text(walk.schedule), walk.picture}, since_start);
    }
    if (const char* const factor = std::getenv("TRANCA_INTERLEAVE_FACTOR"))
        max_schedules *= std::strtoull(factor, nullptr, 10);
    std::size_t shortest = 1'000;
    for (bool should_continue = true; should_continue && result.schedules < max_schedules;) {
        const auto walk = runner.run([&](const choices& possible) { return paths.choose(possible); });
        if (!walk.is_redundant) ++result.schedules;
        if (const auto divergence = paths.divergence()) {
            const auto violation = walk.violation ? *walk.violation + ", after " + *divergence : *divergence;
            return report(setup, {result.schedules, false, violation, text(walk.schedule)}, since_start);
        }
        should_continue = paths.advance();
        if (!walk.violation || walk.schedule.size() >= shortest) continue;
        const auto again = replayed(runner, text(walk.schedule));
        if (!again.violation) {
            result.violation = *walk.violation + " (did not reproduce when the schedule was replayed)";
            result.schedule = text(walk.schedule);
            result.picture = again.picture;
            break;
        }
        if (!result.violation) max_schedules = std::min(max_schedules, 2 * result.schedules);
        result.violation = again.violation;
        result.schedule = text(walk.schedule);
        result.picture = again.picture;
        shortest = walk.schedule.size();
    }
    if (const auto& warm_up = runner.warm_up(); warm_up.violation && !result.violation) {
        result.violation = *warm_up.violation + " (only in the warm-up run)";
        result.schedule = text(warm_up.schedule);
        result.picture = warm_up.picture;
    }
    result.exhausted = paths.is_exhausted();
    return report(setup, std::move(result), since_start);
}

}  // namespace

search_result explore(testing::redis_server& server, const scenario& setup, std::uint64_t max_schedules) {
    return search(server, setup, max_schedules, all_walks{});
}

search_result sample(testing::redis_server& server, const scenario& setup, std::uint64_t count) {
    return search(server, setup, count, random_walks{testing::seed(setup.name)});
}

outcome replay(testing::redis_server& server, const scenario& setup, const std::string& schedule) {
    scheduler runner{server, setup};
    return replayed(runner, schedule);
}

}  // namespace tranca::interleave
