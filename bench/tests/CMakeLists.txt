tranca_add_test(bench_invariants_test invariants_test.cpp LABELS tools)
target_link_libraries(bench_invariants_test PRIVATE tranca_bench_support)

add_test(NAME bench_program_test COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/program_test.py" "$<TARGET_FILE:tranca_bench>")
set_tests_properties(bench_program_test PROPERTIES LABELS tools TIMEOUT 600 RUN_SERIAL ON)
add_dependencies(tranca_tests_tools tranca_bench)

add_test(NAME bench_published_is_current COMMAND "${PROJECT_SOURCE_DIR}/bench/report/publish" --check)
set_tests_properties(bench_published_is_current PROPERTIES LABELS check TIMEOUT 60)
