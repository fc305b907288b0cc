// What making a token costs: one system call and 32 digits.

#include <benchmark/benchmark.h>

#include <tranca/detail/protocol/token.hpp>

namespace {

void token_generate(benchmark::State& state) {
    for (auto _ : state)
        benchmark::DoNotOptimize(tranca::detail::token::generate());
}
BENCHMARK(token_generate);

}  // namespace
