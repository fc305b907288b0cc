#pragma once

// The run as one self-contained HTML page: claims, plots and tables.

#include <string>
#include <vector>

#include "report/run_facts.hpp"
#include "report/section_result.hpp"

namespace tranca::bench {

/// Runs gnuplot for the plots; without it the page has the tables and says so.
[[nodiscard]] std::string as_html(const run_facts& facts, const std::vector<section_result>& all);

}  // namespace tranca::bench
