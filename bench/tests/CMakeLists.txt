set_property(DIRECTORY PROPERTY LABELS bench)

tranca_add_tests(bench_invariants_test invariants_test.cpp REAL_TIME)
target_link_libraries(bench_invariants_test PRIVATE tranca_bench_support)

tranca_add_check(bench_program "${CMAKE_CURRENT_SOURCE_DIR}/program_test.py" "$<TARGET_FILE:tranca_bench>")
set_tests_properties(bench_program PROPERTIES RUN_SERIAL ON)

tranca_add_check(bench_report "${CMAKE_CURRENT_SOURCE_DIR}/report_test.py")

add_custom_target(bench_tests DEPENDS bench_invariants_test tranca_bench)
