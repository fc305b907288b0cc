#pragma once

// The run as JSON: the rows of each section under its name, and the performance targets under "claims".

#include <vector>

#include <nlohmann/json.hpp>

#include "report/run_facts.hpp"
#include "report/section_result.hpp"

namespace tranca::bench {

[[nodiscard]] nlohmann::ordered_json as_json(const run_facts& facts, const std::vector<section_result>& all);

}  // namespace tranca::bench
