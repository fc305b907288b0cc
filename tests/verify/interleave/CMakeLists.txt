if(NOT TARGET fmt::fmt)
  find_package(fmt QUIET)
endif()
if(NOT TARGET fmt::fmt)
  tranca_add_skipped(interleave_test fmt)
  return()
endif()

# The search and the scenarios of the core.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
list(FILTER sources EXCLUDE REGEX "/no_extension[.]cpp$")
add_library(interleave_core OBJECT ${sources})
tranca_test_code(interleave_core)
target_link_libraries(interleave_core PRIVATE fmt::fmt)

set(extension no_extension.cpp)
if(TRANCA_BUILD_MANAGED)
  set(extension managed/*.cpp)
endif()
# The search is CPU-bound, so few other tests should run in parallel with it.
tranca_add_tests(interleave_test ${extension} SHARDS 4 REAL_TIME PROPERTIES PROCESSORS 4)
target_link_libraries(interleave_test PRIVATE interleave_core fmt::fmt ${CMAKE_DL_LIBS})

# Loaded into redis-server, so it must be built without sanitizers.
add_library(tranca_frozen_clock MODULE frozen_clock/frozen_clock.cpp)
target_compile_features(tranca_frozen_clock PRIVATE cxx_std_20)
tranca_warnings(tranca_frozen_clock)
add_dependencies(interleave_test tranca_frozen_clock)
foreach(target interleave_core interleave_test)
  target_compile_definitions(${target} PRIVATE "TRANCA_FROZEN_CLOCK=\"$<TARGET_FILE:tranca_frozen_clock>\"")
endforeach()
