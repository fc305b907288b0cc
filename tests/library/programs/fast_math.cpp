// Checks NaN and infinity under -ffast-math. This is a program of its own, so that the linker cannot substitute inline
// functions that were compiled without that flag.
#include <cstdio>
#include <cstdlib>

#include <tranca/detail/util/durations.hpp>
#include <tranca/detail/util/real_numbers.hpp>

namespace {

using namespace tranca::detail;
using std::chrono::milliseconds;

int failures = 0;

void expect(bool is_true, const char* claim) {
    if (is_true) return;
    std::printf("FAILED: %s\n", claim);
    ++failures;
}

template <class Call>
bool is_rejected(const Call& call) {
    try {
        static_cast<void>(call());
        return false;
    } catch (const tranca::error& failure) {
        return failure.reason() == tranca::errc::invalid_argument;
    }
}

template <class Real>
void check() {
    using duration = std::chrono::duration<Real>;
    using deadline = std::chrono::time_point<std::chrono::steady_clock, duration>;
    const auto number = [](const char* text) { return static_cast<Real>(std::strtod(text, nullptr)); };
    expect(is_rejected([&] { return format_real(number("nan")); }), "a NaN argument is rejected");
    expect(is_rejected([&] { return ceil_milliseconds(duration{number("nan")}); }), "a NaN wait is rejected");
    expect(is_rejected([&] { return time_left_until(deadline{duration{number("nan")}}); }),
           "a NaN deadline is rejected");
    for (const char* const text : {"inf", "-inf", "0", "-1.5"})
        expect(format_real(number(text)) == text, text);
    expect(format_real(std::numeric_limits<Real>::max()) != "inf", "the largest number is finite");
    expect(ceil_milliseconds(duration{number("inf")}) == milliseconds::max(), "an infinite wait saturates");
    expect(ceil_milliseconds(duration{number("-inf")}) == milliseconds::min(), "a negative infinite wait saturates");
}

}  // namespace

int main() {
    check<float>();
    check<double>();
    check<long double>();
    return failures == 0 ? 0 : 1;
}
