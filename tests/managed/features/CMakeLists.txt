# Tests of behavior that is specific to one primitive, option or API.
tranca_add_tests(features_test *_test.cpp SHARDS 5)

if(ASIO_INCLUDE_DIR)
  tranca_asio_sources(asio_test.cpp)
  set_source_files_properties(asio_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON) # It is slow to compile.
else()
  set_source_files_properties(asio_test.cpp PROPERTIES HEADER_FILE_ONLY ON)
  tranca_add_skipped(asio Asio)
endif()

# The CLI, the examples and the packages each get one smoke test here. Their other tests are in the extended suite.
if(TRANCA_BUILD_TOOL)
  add_dependencies(features_test tranca_tool)
  target_compile_definitions(features_test PRIVATE TRANCA_TOOL="$<TARGET_FILE:tranca_tool>")
else()
  set_source_files_properties(tool_test.cpp tool_outage_test.cpp PROPERTIES HEADER_FILE_ONLY ON)
endif()
if(tranca_tool_lacks)
  tranca_add_skipped(cli "${tranca_tool_lacks}")
endif()

if(TRANCA_BUILD_EXAMPLES)
  add_dependencies(features_test tranca_example_managed_first_lock)
  tranca_add_check(example_first_lock ${virtual_time_launcher} "${PROJECT_SOURCE_DIR}/tests/examples/run"
                   "$<TARGET_FILE:tranca_example_managed_first_lock>")
endif()

if(TRANCA_INSTALL AND NOT TRANCA_SANITIZE)
  include(../../package/consumer.cmake)
  tranca_add_consumer(find_package "${PROJECT_BINARY_DIR}")
endif()
