#pragma once

// Times two implementations against each other, so that background load affects both equally.
//
// Short blocks of one and of the other alternate, and so does who goes first; each pair of blocks gives one ratio, and
// the median of the ratios is the result. Pairs that another process disturbed, which took half as long again as the
// faster quarter did, do not count.

#include "measure/block.hpp"
#include "process/run_control.hpp"

namespace tranca::bench {

struct comparison_result {
    double baseline_us = 0;  ///< Medians.
    double contender_us = 0;
    double ratio = 0;  ///< Of contender to baseline.
    int pairs = 0;     ///< That counted.
};

/// For so many seconds, or until the stop sign.
[[nodiscard]] comparison_result compare(const cycle& baseline, const cycle& contender, double seconds,
                                        const run_control& control);

}  // namespace tranca::bench
