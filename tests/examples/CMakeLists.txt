# Compares the output of examples/failure_modes.cpp with failure_modes.txt. That program starts its own server, and
# ../library/examples_test.cpp runs the examples that need one.
if(TRANCA_BUILD_EXAMPLES AND TARGET fmt::fmt)
  add_custom_target(tested_examples)
  add_dependencies(tested_examples tranca_example_failure_modes)
  tranca_add_check(example_failure_modes "${CMAKE_CURRENT_SOURCE_DIR}/run" "$<TARGET_FILE:tranca_example_failure_modes>")
elseif(TRANCA_BUILD_EXAMPLES)
  tranca_add_skipped(example_failure_modes fmt)
endif()
