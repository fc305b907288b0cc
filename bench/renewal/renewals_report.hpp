#pragma once

// Formats the results of the renewal benchmark. No I/O.

#include "renewal/renewals.hpp"
#include "report/section_result.hpp"

namespace tranca::bench {

[[nodiscard]] nlohmann::json renewals_row(const renewals_result& measured);
[[nodiscard]] table renewals_table(const renewals_result& measured);
[[nodiscard]] claim renewals_claim(const renewals_result& measured);

}  // namespace tranca::bench
