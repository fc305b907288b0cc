set_property(DIRECTORY PROPERTY LABELS bench)

tranca_add_tests(bench_invariants_test invariants_test.cpp REAL_TIME)
target_link_libraries(bench_invariants_test PRIVATE tranca_bench_support)

set(program tranca_bench_core)
if(TRANCA_BUILD_MANAGED)
  set(program tranca_bench)
endif()
tranca_add_check(bench_program "${CMAKE_CURRENT_SOURCE_DIR}/program_test.py" "$<TARGET_FILE:${program}>")
set_tests_properties(bench_program PROPERTIES RUN_SERIAL ON)

add_custom_target(bench_tests DEPENDS bench_invariants_test ${program})
