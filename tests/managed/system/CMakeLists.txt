# System tests. The Cluster and Sentinel tests are separate executables because each shard starts its own deployment.
tranca_add_tests(cluster_test cluster_*_test.cpp SHARDS 5 REAL_TIME PROPERTIES PROCESSORS 2)
target_link_libraries(cluster_test PRIVATE contract_fixtures)

tranca_add_tests(sentinel_test sentinel_*_test.cpp SHARDS 4 REAL_TIME PROPERTIES PROCESSORS 2)
target_link_libraries(sentinel_test PRIVATE contract_fixtures)

file(GLOB other_tests CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *_test.cpp)
list(FILTER other_tests EXCLUDE REGEX "^(cluster|sentinel|libc|tool)_")
tranca_add_tests(system_test ${other_tests} REAL_TIME)
target_compile_definitions(system_test PRIVATE TRANCA_FORMAT_CLIENT="${CMAKE_CURRENT_SOURCE_DIR}/format_client.py")

# These tests interpose C library functions that ThreadSanitizer also intercepts.
if(NOT TRANCA_SANITIZE STREQUAL "thread")
  tranca_add_tests(libc_test libc_*_test.cpp SHARDS 3 REAL_TIME)
  target_link_libraries(libc_test PRIVATE ${CMAKE_DL_LIBS})
  set_target_properties(libc_test PROPERTIES UNITY_BUILD OFF)
endif()

if(TRANCA_BUILD_TOOL)
  tranca_add_tests(tool_test tool_*_test.cpp SHARDS 3 REAL_TIME PROPERTIES PROCESSORS 2)
  add_dependencies(tool_test tranca_tool)
  target_compile_definitions(tool_test PRIVATE TRANCA_TOOL="$<TARGET_FILE:tranca_tool>")
  tranca_add_check(tool_pages "${CMAKE_CURRENT_SOURCE_DIR}/check_tool_pages" "$<TARGET_FILE:tranca_tool>")
elseif(tranca_tool_lacks)
  tranca_add_skipped(tool_test "${tranca_tool_lacks}")
endif()

tranca_add_test_directories(deployments)
