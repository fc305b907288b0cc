# Builds one program from each source file. The tests run them and check their output.

function(tranca_add_example name)
  set(target tranca_example_${name})
  add_executable(${target} ${name}.cpp)
  set_target_properties(${target} PROPERTIES OUTPUT_NAME ${name})
  target_link_libraries(${target} PRIVATE tranca::tranca ${ARGN})
  tranca_warnings(${target})
  if(COMMAND tranca_test_flags)
    tranca_test_flags(${target})
  endif()
endfunction()

add_custom_target(tranca_examples)
foreach(example first_lock borrowed_context bill_once)
  tranca_add_example(${example})
  add_dependencies(tranca_examples tranca_example_${example})
endforeach()

if(NOT TARGET fmt::fmt)
  find_package(fmt QUIET)
endif()
if(NOT TARGET fmt::fmt)
  message(STATUS "tranca: only three examples are built, because fmt is missing.")
  return()
endif()

foreach(example market_under_one_lock market_under_several_locks calls_per_account stream_with_permit locks_without_ttl
                readers_and_writer leader_election lock_on_a_quorum)
  tranca_add_example(${example} fmt::fmt)
  add_dependencies(tranca_examples tranca_example_${example})
endforeach()

if(NOT TARGET gateway_tests) # Otherwise, tests/gateway has already added it.
  add_subdirectory(gateway)
endif()

# This example uses Linux system calls directly.
if(CMAKE_SYSTEM_NAME STREQUAL "Linux" AND cxx_std_20 IN_LIST CMAKE_CXX_COMPILE_FEATURES)
  tranca_add_example(failure_modes fmt::fmt)
  target_compile_features(tranca_example_failure_modes PRIVATE cxx_std_20)
endif()
