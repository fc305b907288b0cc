#pragma once

// The run for programs: under each section's name its rows, and under "claims" what had to be shown.

#include <vector>

#include <nlohmann/json.hpp>

#include "report/run_facts.hpp"
#include "report/section_result.hpp"

namespace tranca::bench {

[[nodiscard]] nlohmann::ordered_json as_json(const run_facts& facts, const std::vector<section_result>& all);

}  // namespace tranca::bench
