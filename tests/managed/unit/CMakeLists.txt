# Tests that need no server: state machines and parsers.
tranca_add_tests(unit_test *_test.cpp)
if(Hiredis_VERSION VERSION_GREATER_EQUAL 1.0)
  target_compile_definitions(unit_test PRIVATE TRANCA_TEST_RESP3=1)
endif()
