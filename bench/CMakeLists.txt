# tranca_bench: the benchmark programme that bench/run starts. tranca_micro: costs on the client's side alone.
# A new section is a new file in sections/; nothing needs to be said here.

find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(benchmark QUIET)  # Google's; only tranca_micro needs it

# Only the release build measures; the others check that it compiles and works.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Release" AND PROJECT_IS_TOP_LEVEL)
  add_compile_options(-O0 -g1)
endif()

# Everything but the sections and main, so that the tests can link to it.
add_library(
  tranca_bench_parts STATIC
  contended/contest.cpp
  contended/contest_claims.cpp
  contended/contest_report.cpp
  contended/player.cpp
  handoff/handoff.cpp
  handoff/handoff_report.cpp
  market/audit.cpp
  market/buyer.cpp
  market/cell.cpp
  market/lister.cpp
  market/locked_trader.cpp
  market/make_trader.cpp
  market/market_claims.cpp
  market/market_plots.cpp
  market/market_table.cpp
  market/script_trader.cpp
  market/stock.cpp
  market/watch_trader.cpp
  measure/comparison.cpp
  measure/holders.cpp
  measure/rungs.cpp
  process/child.cpp
  process/workers.cpp
  process/interrupt.cpp
  process/placement.cpp
  raw/hand_written.cpp
  raw/wire.cpp
  renewal/renewals.cpp
  renewal/renewals_report.cpp
  report/gnuplot.cpp
  report/gnuplot_script.cpp
  report/html_report.cpp
  report/json_report.cpp
  report/progress.cpp
  report/run_facts.cpp
  report/text_report.cpp
  server/server_stats.cpp
  server/delaying_proxy.cpp
  server/private_server.cpp
  server/target.cpp)
target_include_directories(tranca_bench_parts PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}")
target_compile_definitions(tranca_bench_parts PRIVATE TRANCA_BENCH_VERSION="${PROJECT_VERSION}")
target_link_libraries(
  tranca_bench_parts
  PUBLIC tranca::tranca Hiredis::hiredis fmt::fmt nlohmann_json::nlohmann_json)
tranca_warnings(tranca_bench_parts)

file(GLOB sections CONFIGURE_DEPENDS sections/*.cpp)
add_executable(tranca_bench main.cpp app/benchmark.cpp app/options.cpp ${sections})
target_link_libraries(tranca_bench PRIVATE tranca_bench_parts CLI11::CLI11)
tranca_warnings(tranca_bench)

if(benchmark_FOUND)
  file(GLOB micro CONFIGURE_DEPENDS micro/*.cpp)
  add_executable(tranca_micro ${micro})
  target_link_libraries(tranca_micro PRIVATE tranca::tranca benchmark::benchmark_main)
  tranca_warnings(tranca_micro)
endif()

if(COMMAND tranca_add_test)
  add_subdirectory(tests)
endif()
