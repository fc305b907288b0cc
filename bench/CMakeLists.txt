# Builds the program that bench/run starts. New files in suite/ are picked up automatically.

find_package(benchmark QUIET)
if(NOT TARGET fmt::fmt)
  find_package(fmt QUIET)
endif()
if(NOT benchmark_FOUND OR NOT TARGET fmt::fmt)
  message(STATUS "tranca: the benchmarks are not built, because Google Benchmark or fmt is missing.")
  if(COMMAND tranca_add_tests AND TRANCA_EXTENDED_TESTS)
    add_custom_target(bench_tests)
    tranca_add_skipped(bench "Google Benchmark or fmt")
    set_tests_properties(bench PROPERTIES LABELS bench)
  endif()
  return()
endif()

include("${PROJECT_SOURCE_DIR}/tests/support/launcher.cmake")

add_library(
  tranca_bench_support STATIC
  support/raw_hiredis.cpp
  support/coprocess.cpp
  support/market.cpp
  support/meter.cpp
  support/peer.cpp
  support/raw_connection.cpp
  support/relay.cpp
  support/servers.cpp
  support/suite.cpp
  support/system.cpp
  support/workload.cpp)
target_include_directories(tranca_bench_support PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}")
target_compile_features(tranca_bench_support PUBLIC cxx_std_20)
target_link_libraries(tranca_bench_support PUBLIC tranca::tranca tranca_launcher fmt::fmt benchmark::benchmark)
target_compile_options(tranca_bench_support PUBLIC ${TRANCA_SYSTEM_CFLAGS}) # for std::jthread in libc++
tranca_sanitize(tranca_bench_support)
tranca_warnings(tranca_bench_support)

file(GLOB suite CONFIGURE_DEPENDS suite/*.cpp)
add_executable(tranca_bench support/main.cpp ${suite})
target_link_libraries(tranca_bench PRIVATE tranca_bench_support)
tranca_warnings(tranca_bench)

include("${PROJECT_SOURCE_DIR}/cmake/redis_plus_plus.cmake")
if(TARGET tranca_redis_plus_plus)
  add_executable(tranca_bench_redis_plus_plus EXCLUDE_FROM_ALL peers/redis_plus_plus.cpp)
  target_link_libraries(tranca_bench_redis_plus_plus PRIVATE tranca_redis_plus_plus tranca_bench_support)
  tranca_warnings(tranca_bench_redis_plus_plus)
endif()

if(COMMAND tranca_add_tests AND TRANCA_EXTENDED_TESTS)
  add_subdirectory(tests)
endif()
