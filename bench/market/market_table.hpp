#pragma once

// Formats the marketplace results as a table and as JSON rows. No I/O.

#include "market/results.hpp"
#include "report/section_result.hpp"

namespace tranca::bench {

[[nodiscard]] nlohmann::json market_row(const cell_result& measured);

/// Beside the book's figures for the same cell.
[[nodiscard]] table market_table(const results& measured);

}  // namespace tranca::bench
