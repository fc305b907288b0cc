# The tests of the core, which build without the managed locks. Those in contract use C++17 and the header-only form, and
# the others use the compiled one.
tranca_add_tests(core_test *_test.cpp CORE 20 BY_FILE)
tranca_add_tests(core_cxx17_test contract/*.cpp CORE 17 HEADER_ONLY BY_FILE)

# The core is also tested on machines without fmt, which only tranca/fmt.hpp needs.
if(NOT TARGET fmt::fmt)
  find_package(fmt QUIET)
endif()
if(TARGET fmt::fmt)
  target_link_libraries(core_test PRIVATE fmt::fmt)
else()
  set_source_files_properties(fmt_test.cpp PROPERTIES HEADER_FILE_ONLY ON)
  set_tests_properties(core.fmt_test PROPERTIES SKIP_REGULAR_EXPRESSION "0 tests")
endif()

# Hidden symbols keep the dynamic linker from merging the plugin's copy of the library with the test's.
add_library(core_plugin MODULE plugin.cpp)
target_link_libraries(core_plugin PRIVATE tranca::header_only)
set_target_properties(core_plugin PROPERTIES CXX_STANDARD 17 CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
tranca_warnings(core_plugin)
tranca_test_flags(core_plugin)

# Lets a program that contains the contract suite load the plugin.
function(tranca_use_core_plugin target)
  add_dependencies(${target} core_plugin)
  target_compile_definitions(${target} PRIVATE TRANCA_TEST_PLUGIN="$<TARGET_FILE:core_plugin>")
  target_link_libraries(${target} PRIVATE ${CMAKE_DL_LIBS})
  # With libc++, an exception crosses a plugin's boundary only if the program exports its type.
  set_target_properties(${target} PROPERTIES ENABLE_EXPORTS ON)
endfunction()
tranca_use_core_plugin(core_cxx17_test)

add_executable(core_static_lockable static_lockable.cpp)
target_link_libraries(core_static_lockable PRIVATE tranca::tranca)
tranca_warnings(core_static_lockable)
tranca_test_flags(core_static_lockable)
tranca_add_check(core_static_lockable core_static_lockable)

if(TRANCA_CORE_HAS_TLS)
  add_executable(core_static_guard static_guard.cpp)
  target_link_libraries(core_static_guard PRIVATE tranca::tranca)
  tranca_warnings(core_static_guard)
  tranca_test_flags(core_static_guard)
  add_dependencies(core_test core_static_guard)
  target_compile_definitions(core_test PRIVATE TRANCA_TEST_STATIC_GUARD="$<TARGET_FILE:core_static_guard>")
endif()

if(TRANCA_BUILD_EXAMPLES)
  add_dependencies(core_test tranca_core_examples)
  target_compile_definitions(core_test PRIVATE TRANCA_EXAMPLES="$<TARGET_FILE_DIR:tranca_example_first_lock>")
endif()
