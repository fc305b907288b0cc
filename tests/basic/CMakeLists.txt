# The basic tier. These tests also build without the client tier, and those in contract are compiled as C++17.
tranca_add_tests(basic_test *_test.cpp BASIC_TIER 20 SHARDS 2)
tranca_add_tests(basic_cxx17_test contract/*.cpp BASIC_TIER 17 SHARDS 6)

# Hidden symbols keep the dynamic linker from merging the plugin's copy of the library with the test's.
add_library(basic_plugin MODULE plugin.cpp)
target_link_libraries(basic_plugin PRIVATE tranca::basic)
set_target_properties(basic_plugin PROPERTIES CXX_STANDARD 17 CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
tranca_warnings(basic_plugin)
tranca_test_flags(basic_plugin)

# Lets a program that contains the contract suite load the plugin.
function(tranca_use_basic_plugin target)
  add_dependencies(${target} basic_plugin)
  target_compile_definitions(${target} PRIVATE TRANCA_TEST_PLUGIN="$<TARGET_FILE:basic_plugin>")
  target_link_libraries(${target} PRIVATE ${CMAKE_DL_LIBS})
  # With libc++, an exception crosses a plugin's boundary only if the program exports its type.
  set_target_properties(${target} PROPERTIES ENABLE_EXPORTS ON)
endfunction()
tranca_use_basic_plugin(basic_cxx17_test)

if(TRANCA_BUILD_EXAMPLES)
  add_dependencies(basic_test tranca_example_basic_lock tranca_example_basic_borrowed_context tranca_example_basic_calls_per_account)
  target_compile_definitions(basic_test PRIVATE TRANCA_EXAMPLES="$<TARGET_FILE_DIR:tranca_example_basic_lock>")
endif()

# hiredis has had TLS since version 1.0, in an optional library.
get_filename_component(hiredis_directory "${HIREDIS_LIBRARY}" DIRECTORY)
find_library(HIREDIS_SSL_LIBRARY hiredis_ssl PATHS "${hiredis_directory}" NO_DEFAULT_PATH)
find_package(OpenSSL QUIET)
if(HIREDIS_SSL_LIBRARY AND OpenSSL_FOUND AND TRANCA_WITH_TLS)
  target_link_libraries(basic_test PRIVATE "${HIREDIS_SSL_LIBRARY}" OpenSSL::SSL)
  target_compile_definitions(basic_test PRIVATE TRANCA_TEST_HIREDIS_SSL=1)
  target_compile_options(basic_test PRIVATE -Wno-old-style-cast -Wno-cast-qual) # for the macros of OpenSSL
endif()
