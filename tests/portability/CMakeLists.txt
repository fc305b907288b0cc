# An emulator is slow and has no virtual clock, so it runs only the library's tests that do not depend on real time.
if(CMAKE_CROSSCOMPILING AND COMMAND tranca_add_tests)
  set(sources
      connections/commands connections/epoch_policy connections/numbers connections/recovery_policy connections/reply
      connections/url errors_and_events/error errors_and_events/fmt locks/key locks/queue_policy locks/time)
  list(TRANSFORM sources PREPEND "${PROJECT_SOURCE_DIR}/tests/library/")
  list(TRANSFORM sources APPEND _test.cpp)
  tranca_add_tests(emulated_test ${sources})
  target_link_libraries(emulated_test PRIVATE fmt::fmt)
  return()
endif()

# This test has no platform requirements beyond those of the library, so `run` can also build it for other platforms.
add_executable(portable_program portable_program.cpp)
target_link_libraries(portable_program PRIVATE tranca::tranca $<$<PLATFORM_ID:Windows>:ws2_32>)
target_compile_features(portable_program PRIVATE cxx_std_20)
tranca_warnings(portable_program)
if(COMMAND tranca_test_flags)
  tranca_test_flags(portable_program)
endif()

if(NOT WIN32 AND NOT CMAKE_CROSSCOMPILING)
  add_test(NAME scenarios COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/scenarios" "$<TARGET_FILE:portable_program>")
  set_tests_properties(scenarios PROPERTIES TIMEOUT 600 ENVIRONMENT "${TRANCA_TEST_ENVIRONMENT}")
endif()
