# The tests in contract use C++17 and the header-only form of the library, and the others use the compiled one.
set_source_files_properties(connections/long_outage_test.cpp contract/recovery_test.cpp PROPERTIES TRANCA_SHARDS 3)
file(GLOB_RECURSE library_sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *_test.cpp)
list(FILTER library_sources EXCLUDE REGEX "^(contract|libc)/")
tranca_add_tests(library_test ${library_sources} BY_FILE)
tranca_add_tests(contract_test contract/*.cpp CXX17 HEADER_ONLY BY_FILE)

# The library is also tested on machines without fmt, which only tranca/fmt.hpp and the examples need.
if(TARGET fmt::fmt)
  target_link_libraries(library_test PRIVATE fmt::fmt)
else()
  set_source_files_properties(errors_and_events/fmt_test.cpp PROPERTIES HEADER_FILE_ONLY ON)
  set_tests_properties(library.errors_and_events.fmt_test_0 PROPERTIES SKIP_REGULAR_EXPRESSION "0 tests")
endif()

# Hidden symbols keep the dynamic linker from merging the plugin's copy of the library with the test's.
add_library(test_plugin MODULE programs/plugin.cpp)
target_link_libraries(test_plugin PRIVATE tranca::header_only)
set_target_properties(test_plugin PROPERTIES CXX_STANDARD 17 CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
target_compile_options(test_plugin PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fno-gnu-unique>) # which would prevent dlclose()
tranca_warnings(test_plugin)
tranca_test_flags(test_plugin)

# Lets a test program load the plugin.
function(tranca_use_test_plugin target)
  add_dependencies(${target} test_plugin)
  target_compile_definitions(${target} PRIVATE TRANCA_TEST_PLUGIN="$<TARGET_FILE:test_plugin>")
  target_link_libraries(${target} PRIVATE ${CMAKE_DL_LIBS})
  # With libc++, an exception crosses a plugin's boundary only if the program exports its type.
  set_target_properties(${target} PROPERTIES ENABLE_EXPORTS ON)
endfunction()
tranca_use_test_plugin(contract_test)

# These tests replace functions of the C library. ThreadSanitizer needs its own for the clock, memory and threads.
if(CMAKE_SIZEOF_VOID_P EQUAL 8 AND NOT CMAKE_CROSSCOMPILING)
  file(GLOB libc_sources CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" libc/*_test.cpp)
  if(TRANCA_SANITIZE STREQUAL "thread")
    list(REMOVE_ITEM libc_sources libc/clock_test.cpp libc/memory_test.cpp libc/threads_test.cpp)
  endif()
  set_source_files_properties(libc/network_outage_test.cpp PROPERTIES TRANCA_SHARDS 3)
  tranca_add_tests(libc_test ${libc_sources} BY_FILE)
  tranca_use_test_plugin(libc_test)
endif()

set(exit_programs static_lockable exit_on_worker)
if(NOT TRANCA_SANITIZE STREQUAL "thread" AND NOT CMAKE_CROSSCOMPILING) # Their own threads would keep it alive.
  list(APPEND exit_programs exit_on_spare_thread)
endif()
foreach(program IN LISTS exit_programs)
  add_executable(${program} programs/${program}.cpp)
  target_link_libraries(${program} PRIVATE tranca::tranca)
  tranca_warnings(${program})
  tranca_test_flags(${program})
  tranca_add_check(${program} ${program})
endforeach()

add_executable(fast_math programs/fast_math.cpp)
target_link_libraries(fast_math PRIVATE tranca::header_only)
tranca_test_flags(fast_math)
target_compile_options(fast_math PRIVATE -O2 -ffast-math)
tranca_add_check(fast_math fast_math)

if(TRANCA_HAS_TLS)
  add_executable(static_guard programs/static_guard.cpp)
  target_link_libraries(static_guard PRIVATE tranca::tranca)
  tranca_warnings(static_guard)
  tranca_test_flags(static_guard)
  add_dependencies(library_test static_guard)
  target_compile_definitions(library_test PRIVATE TRANCA_TEST_STATIC_GUARD="$<TARGET_FILE:static_guard>")
endif()

if(TRANCA_BUILD_EXAMPLES AND TARGET fmt::fmt)
  add_dependencies(library_test tranca_examples)
  target_compile_definitions(library_test PRIVATE TRANCA_EXAMPLES="$<TARGET_FILE_DIR:tranca_example_first_lock>")
endif()
