# The command `tranca`, run as a user runs it.
tranca_add_test(tool_test places_test.cpp processes_test.cpp reports_test.cpp tool_test.cpp LABELS integration TIMEOUT 300 SHARDS 3)
add_dependencies(tool_test tranca_tool)
target_compile_definitions(tool_test PRIVATE TRANCA_TOOL="$<TARGET_FILE:tranca_tool>")

add_test(NAME tool_pages COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check_pages" "$<TARGET_FILE:tranca_tool>")
set_tests_properties(tool_pages PROPERTIES LABELS check TIMEOUT 60)
