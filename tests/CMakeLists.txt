# The tests; README.md says what each folder holds. A test has the names of its folders as labels.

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
    "TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:atexit_sleep_ms=0")
if(TRANCA_SANITIZE STREQUAL "thread")
  # In the child of a fork, the stacks of the parent's threads stay mapped: see use_new_stacks() in support/process.cpp.
  list(APPEND environment "GLIBC_TUNABLES=glibc.pthread.stack_cache_size=1073741824")
endif()
if(TRANCA_TEST_PYTHON)
  list(APPEND environment "TRANCA_TEST_PYTHON=${TRANCA_TEST_PYTHON}")
endif()
set(TRANCA_TEST_ENVIRONMENT "${environment}" CACHE INTERNAL "Seen by every folder that adds tests")

find_path(ASIO_INCLUDE_DIR asio.hpp)

# Compiling is what the tests cost, not running: the library under test keeps its own flags.
function(tranca_test_flags target)
  target_compile_options(
    ${target}
    PRIVATE -O0
            -g1
            # GCC 12 sees overlaps in `"literal" + string` that cannot be (its bug 105651).
            $<$<AND:$<CXX_COMPILER_ID:GNU>,$<VERSION_LESS:$<CXX_COMPILER_VERSION>,13>>:-Wno-restrict>)
endfunction()

# For a target whose sources are tests or fixtures: they begin with support/internals.hpp.
function(tranca_test_code target)
  target_link_libraries(${target} PRIVATE tranca::tranca fmt::fmt tranca_test_support)
  tranca_warnings(${target})
  tranca_test_flags(${target})
  target_precompile_headers(${target} REUSE_FROM tranca_test_headers)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 6) # a change to one test compiles in seconds
endfunction()

# Runs a GoogleTest program as the ctest tests NAME_0, NAME_1 and so on, side by side. Each has its own servers.
# tests/run counts the cases in the XML that they leave in <build>/test-results.
#
#   tranca_run_in_shards(NAME COUNT COMMAND program [argument...] [ENVIRONMENT NAME=value...] [PROPERTIES name value...])
function(tranca_run_in_shards name count)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "COMMAND;ENVIRONMENT;PROPERTIES")
  math(EXPR last "${count} - 1")
  foreach(shard RANGE ${last})
    set(environment ${TRANCA_TEST_ENVIRONMENT} ${arg_ENVIRONMENT} GTEST_TOTAL_SHARDS=${count} GTEST_SHARD_INDEX=${shard}
                    "GTEST_OUTPUT=xml:${PROJECT_BINARY_DIR}/test-results/${name}_${shard}.xml")
    add_test(NAME ${name}_${shard} COMMAND ${arg_COMMAND})
    set_tests_properties(${name}_${shard} PROPERTIES TIMEOUT 600 ENVIRONMENT "${environment}" ${arg_PROPERTIES})
  endforeach()
endfunction()

# A GoogleTest program from all files that match the patterns. Its name ends in _test.
#
#   tranca_add_tests(NAME pattern... [SHARDS count] [PROPERTIES name value...])
function(tranca_add_tests name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "SHARDS" "PROPERTIES")
  if(NOT arg_SHARDS)
    set(arg_SHARDS 1)
  endif()
  file(GLOB sources CONFIGURE_DEPENDS ${arg_UNPARSED_ARGUMENTS})
  add_executable(${name} ${sources})
  tranca_test_code(${name})
  tranca_run_in_shards(${name} ${arg_SHARDS} COMMAND ${name} PROPERTIES ${arg_PROPERTIES})
endfunction()

# Any other test. Exit code 77 counts as skipped.
#
#   tranca_add_check(NAME command [argument...])
function(tranca_add_check name)
  add_test(NAME ${name} COMMAND ${ARGN})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77 ENVIRONMENT "${TRANCA_TEST_ENVIRONMENT}")
endfunction()

# Adds subdirectories. Each inherits the labels that this directory has at that moment, so they are set before.
function(tranca_add_folders)
  get_property(own_labels DIRECTORY PROPERTY LABELS)
  foreach(folder IN LISTS ARGN)
    set_property(DIRECTORY PROPERTY LABELS ${own_labels} ${folder})
    add_subdirectory(${folder})
  endforeach()
  set_property(DIRECTORY PROPERTY LABELS ${own_labels})
endfunction()

# Optimising its option parser would take a tenth of the build.
if(TARGET tranca_tool AND NOT CMAKE_BUILD_TYPE STREQUAL "Release")
  target_compile_options(tranca_tool PRIVATE -O0)
endif()

add_subdirectory(support)
tranca_add_folders(unit contract features net system timing verify)
