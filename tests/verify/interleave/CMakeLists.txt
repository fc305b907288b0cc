# The search is CPU-bound, so few other tests should run in parallel with it.
tranca_add_tests(interleave_test *.cpp SHARDS 4 REAL_TIME PROPERTIES PROCESSORS 4)
target_link_libraries(interleave_test PRIVATE fmt::fmt ${CMAKE_DL_LIBS})

# Loaded into redis-server, so it must be built without sanitizers.
add_library(tranca_frozen_clock MODULE frozen_clock/frozen_clock.cpp)
target_compile_features(tranca_frozen_clock PRIVATE cxx_std_20)
tranca_warnings(tranca_frozen_clock)
add_dependencies(interleave_test tranca_frozen_clock)
target_compile_definitions(interleave_test PRIVATE "TRANCA_FROZEN_CLOCK=\"$<TARGET_FILE:tranca_frozen_clock>\"")
