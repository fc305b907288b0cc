# Compiles and runs the C++ examples of the README, the guides and the public headers.

if(NOT PYTHON3)
  tranca_add_skipped(docs_test python3)
  return()
endif()

# Adds the test NAME for the examples in PAGES, which are patterns relative to the root. The examples link LIBRARY, and
# find snippet_context.hpp in the calling directory.
#
#   tranca_test_pages(NAME LIBRARY target STANDARD 17|20 PAGES pattern... [EXCEPT page...])
function(tranca_test_pages name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "LIBRARY;STANDARD" "PAGES;EXCEPT")
  list(TRANSFORM arg_PAGES PREPEND "${PROJECT_SOURCE_DIR}/")
  file(GLOB pages CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}" ${arg_PAGES})
  list(REMOVE_ITEM pages ${arg_EXCEPT})
  set_property(DIRECTORY "${PROJECT_SOURCE_DIR}" APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${pages} tests/docs/extract)

  set(generated "${CMAKE_CURRENT_BINARY_DIR}/generated")
  execute_process(COMMAND "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/extract" "${generated}" ${pages}
                  WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" COMMAND_ERROR_IS_FATAL ANY)

  tranca_add_tests(${name} "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/docs_test.cpp")
  target_include_directories(${name} PRIVATE "${generated}")
  target_compile_definitions(${name} PRIVATE TRANCA_EXAMPLE_DIRECTORY="${CMAKE_CURRENT_BINARY_DIR}")

  file(GLOB sources "${generated}/*.cpp")
  foreach(source IN LISTS sources)
    cmake_path(GET source STEM program)
    set(target ${name}_${program})
    add_executable(${target} "${source}")
    set_target_properties(${target} PROPERTIES OUTPUT_NAME ${program} CXX_STANDARD ${arg_STANDARD})
    target_include_directories(${target} PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
    target_link_libraries(${target} PRIVATE ${arg_LIBRARY} $<TARGET_NAME_IF_EXISTS:tranca_redis_plus_plus>)
    # A discarded guard releases its lock at once, and compilers accept some of C++20 as an extension.
    target_compile_options(${target} PRIVATE -Werror=unused-result -pedantic-errors)
    tranca_test_flags(${target})
    tranca_asio_sources("${source}")
    add_dependencies(${name} ${target})
  endforeach()
endfunction()

set(excepted include/tranca/managed.hpp)
if(NOT TARGET tranca_redis_plus_plus) # tests/redis_plus_plus reports that it is missing.
  list(APPEND excepted docs/redis-plus-plus.md)
endif()
tranca_test_pages(
  docs_test LIBRARY tranca::tranca STANDARD 17
  PAGES docs/*.md README.md examples/README.md include/tranca/*.hpp include/tranca/locks/*.hpp
        include/tranca/semaphores/*.hpp include/tranca/adapters/*.hpp
  EXCEPT ${excepted})
set(snippets "$<TARGET_FILE:docs_test_snippets>")

if(TRANCA_BUILD_MANAGED)
  tranca_add_check(docs_site "${PROJECT_SOURCE_DIR}/docs/site/build")
  add_subdirectory(managed)
endif()
if(TARGET managed_docs_test)
  add_dependencies(docs_test managed_docs_test)
  list(APPEND snippets "$<TARGET_FILE:managed_docs_test_snippets>")
endif()

if(TRANCA_TEST_PYTHON)
  tranca_add_check(docs_redis_py ${TRANCA_TEST_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/redis_py_test" ${snippets})
else()
  tranca_add_skipped(docs_redis_py python3-redis)
endif()
