# The tests. One binary is one ctest test, so that a redis-server is started once a binary; tests/run counts the
# GoogleTest cases in the XML each of them leaves in <build>/test-results.
#
#   tranca_add_test(NAME sources... [LABELS label...] [TIMEOUT seconds] [SHARDS count] [SERIAL])
#
# LABELS: unit (no server), contract, places (the contract behind proxies), ladder, integration, interleave, wire (what hiredis may change), threaded (also run
# under the thread sanitizer), load, faults, package, guest (slow package tests, only with --all), examples, check, tools
# (tests of the benchmarks and of the checkers). SHARDS: run as so many ctest tests, NAME_0 and so on,
# side by side. SERIAL: never beside another test (for those that measure time). The target tranca_tests_LABEL builds those of
# one label.

# Debian's python3-redis belongs to Debian's own python3, which need not be the first one in PATH.
foreach(candidate /usr/bin/python3 python3)
  execute_process(COMMAND ${candidate} -c "import redis" RESULT_VARIABLE failure OUTPUT_QUIET ERROR_QUIET)
  if(failure EQUAL 0)
    set(TRANCA_TEST_PYTHON ${candidate})
    break()
  endif()
endforeach()

# What every test finds in its environment. TRANCA_TEST_PYTHON: a python3 that has redis-py; unset: there is none.
set(environment
    "ASAN_OPTIONS=detect_stack_use_after_return=1:strict_string_checks=1"
    "UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1"
    "TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1")
if(TRANCA_TEST_PYTHON)
  list(APPEND environment "TRANCA_TEST_PYTHON=${TRANCA_TEST_PYTHON}")
endif()
set(TRANCA_TEST_ENVIRONMENT "${environment}" CACHE INTERNAL "Seen by every folder that calls tranca_add_test")

foreach(label unit contract places ladder integration interleave wire threaded load faults examples package check tools)
  add_custom_target(tranca_tests_${label})
endforeach()

# Compiling is what the tests cost, not running: the library under test keeps its own flags.
function(tranca_test_flags target)
  target_compile_options(
    ${target}
    PRIVATE -O0
            -g1
            # GCC 12 sees overlaps in `"literal" + string` that cannot be (its bug 105651).
            $<$<AND:$<CXX_COMPILER_ID:GNU>,$<VERSION_LESS:$<CXX_COMPILER_VERSION>,13>>:-Wno-restrict>)
endfunction()

# What every test includes, compiled once.
add_library(tranca_test_headers OBJECT headers.cpp)
target_link_libraries(tranca_test_headers PRIVATE tranca::tranca fmt::fmt GTest::gmock GTest::gtest)
tranca_warnings(tranca_test_headers)
tranca_test_flags(tranca_test_headers)
target_include_directories(tranca_test_headers PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
target_precompile_headers(tranca_test_headers PRIVATE <gmock/gmock.h> <tranca/tranca.hpp> <support/internals.hpp>)

function(tranca_add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "SERIAL" "TIMEOUT;SHARDS" "LABELS")
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 120)
  endif()

  add_executable(${name} ${arg_UNPARSED_ARGUMENTS})
  target_link_libraries(${name} PRIVATE tranca::tranca fmt::fmt)
  if(TARGET tranca_test_support)
    target_link_libraries(${name} PRIVATE tranca_test_support)
  endif()
  target_link_libraries(${name} PRIVATE GTest::gmock GTest::gtest GTest::gmock_main)
  tranca_warnings(${name})
  tranca_test_flags(${name})
  target_precompile_headers(${name} REUSE_FROM tranca_test_headers)

  foreach(label IN LISTS arg_LABELS)
    if(TARGET tranca_tests_${label})
      add_dependencies(tranca_tests_${label} ${name})
    endif()
  endforeach()

  set(runs ${name})
  set(shard "")
  if(arg_SHARDS)
    set(runs "")
    math(EXPR last "${arg_SHARDS} - 1")
    foreach(i RANGE ${last})
      list(APPEND runs ${name}_${i})
    endforeach()
  endif()
  foreach(run IN LISTS runs)
    if(arg_SHARDS)
      string(REGEX MATCH "[0-9]+$" i "${run}")
      set(shard ";GTEST_TOTAL_SHARDS=${arg_SHARDS};GTEST_SHARD_INDEX=${i}")
    endif()
    set(report "${PROJECT_BINARY_DIR}/test-results/${run}.xml")
    add_test(NAME ${run} COMMAND ${name})
    set_tests_properties(
      ${run}
      PROPERTIES LABELS "${arg_LABELS}"
                 TIMEOUT ${arg_TIMEOUT}
                 RUN_SERIAL "${arg_SERIAL}"
                 ENVIRONMENT "${TRANCA_TEST_ENVIRONMENT};GTEST_OUTPUT=xml:${report}${shard}")
  endforeach()
endfunction()

# Every public header compiles alone: looked at once, by the build that compiles each source alone.
if(NOT TRANCA_UNITY)
  add_custom_target(tranca_headers_alone ALL)
  add_dependencies(tranca_headers_alone all_verify_interface_header_sets)
endif()

add_test(NAME check_layers COMMAND "${PROJECT_SOURCE_DIR}/cmake/check_layers")
set_tests_properties(check_layers PROPERTIES LABELS check TIMEOUT 60)

add_test(NAME mutants_are_current COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/faults/mutants/run" --check)
set_tests_properties(mutants_are_current PROPERTIES LABELS check TIMEOUT 60)

if(TARGET docs)
  add_test(NAME docs COMMAND "${CMAKE_COMMAND}" --build "${PROJECT_BINARY_DIR}" --target docs)
  set_tests_properties(docs PROPERTIES LABELS check TIMEOUT 120)
endif()

if(TRANCA_BUILD_TOOL)
  set(tool tool)
endif()
foreach(folder support core unit contract ladder integration async mutex semaphore fairness shared_mutex multi_mutex wall_clock quorum sentinel replicas cluster faults interleave ${tool} package)
  if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt")
    add_subdirectory(${folder})
  endif()
endforeach()
