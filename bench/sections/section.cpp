#include "sections/section.hpp"

#include <map>
#include <utility>

#include <tranca/error.hpp>

#include "process/workers.hpp"

namespace tranca::bench {
namespace {

// A function, because the objects that enlist themselves are made in no particular order.
std::multimap<int, std::shared_ptr<section>>& book() {
    static std::multimap<int, std::shared_ptr<section>> sections;
    return sections;
}

}  // namespace

std::vector<std::shared_ptr<section>> all_sections() {
    std::vector<std::shared_ptr<section>> in_order;
    for (const auto& [rank, part] : book())
        in_order.push_back(part);
    return in_order;
}

bool stage::measures(section_result& found, const std::function<void()>& cell) const {
    const auto spoil = [&](const std::exception& failure) {
        found.spoilt.push_back(status.name() + ": " + failure.what());
        status.note("spoilt: " + found.spoilt.back());
        return false;
    };
    try {
        cell();
        return true;
    } catch (const error& failure) {
        return spoil(failure);
    } catch (const cell_spoilt& failure) {
        return spoil(failure);
    }
}

void enlist(int rank, std::shared_ptr<section> part) { book().emplace(rank, std::move(part)); }

}  // namespace tranca::bench
