# What needs no server: decisions, parsers, and checks of the sources and pages.
tranca_add_tests(unit_test *_test.cpp)
if(Hiredis_VERSION VERSION_GREATER_EQUAL 1.0)
  target_compile_definitions(unit_test PRIVATE TRANCA_TEST_RESP3=1)
endif()

tranca_add_check(check_layers "${CMAKE_CURRENT_SOURCE_DIR}/check_layers")
tranca_add_check(check_readme "${CMAKE_CURRENT_SOURCE_DIR}/check_readme")
tranca_add_check(mutants_are_current "${PROJECT_SOURCE_DIR}/tests/verify/mutants/run" --check)
tranca_add_check(check_setup "${CMAKE_CURRENT_SOURCE_DIR}/check_setup")
