# Drives examples/gateway over real sockets. It is built even if the other examples are not, as under AddressSanitizer.
add_subdirectory("${PROJECT_SOURCE_DIR}/examples/gateway" "${PROJECT_BINARY_DIR}/examples/gateway")
if(TARGET tranca_example_gateway AND PYTHON3)
  add_custom_target(tested_gateway DEPENDS tranca_example_gateway)
  tranca_add_check(example_gateway "${PYTHON3}" "${CMAKE_CURRENT_SOURCE_DIR}/gateway_test.py"
                   "$<TARGET_FILE:tranca_example_gateway>")
  tranca_add_tests(locking_loop_test locking_loop_test.cpp REAL_TIME)
  target_link_libraries(locking_loop_test PRIVATE tranca_locking_loop)
  set_target_properties(tranca_example_gateway locking_loop_test PROPERTIES TRANCA_HAS_COROUTINES ON)
else()
  tranca_add_skipped(example_gateway "libasio-dev, fmt or python3")
endif()
