# Compiles and runs the C++ examples of the README, the guides and the public headers, and builds the site.

tranca_add_check(docs_site "${PROJECT_SOURCE_DIR}/docs/site/build")

set(patterns docs/*.md docs/managed/*.md README.md examples/README.md include/tranca/*.hpp include/tranca/locks/*.hpp
             include/tranca/semaphores/*.hpp include/tranca/adapters/*.hpp include/tranca/managed/*.hpp)
list(TRANSFORM patterns PREPEND "${PROJECT_SOURCE_DIR}/")
file(GLOB pages CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}" ${patterns})
list(REMOVE_ITEM pages include/tranca/managed/opentelemetry.hpp) # package_opentelemetry fetches the SDK and compiles that example.
if(NOT TARGET tranca_redis_plus_plus) # tests/redis_plus_plus reports that it is missing.
  list(REMOVE_ITEM pages docs/redis-plus-plus.md)
endif()
set_property(DIRECTORY "${PROJECT_SOURCE_DIR}" APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${pages} tests/docs/extract)

if(NOT PYTHON3 OR NOT ASIO_INCLUDE_DIR)
  tranca_add_skipped(docs_test "python3 or Asio")
  return()
endif()

set(generated "${CMAKE_CURRENT_BINARY_DIR}/generated")
execute_process(COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/extract" "${generated}" ${pages}
                WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" COMMAND_ERROR_IS_FATAL ANY)

tranca_add_tests(docs_test docs_test.cpp)
target_include_directories(docs_test PRIVATE "${generated}")
target_compile_definitions(docs_test PRIVATE TRANCA_EXAMPLE_DIRECTORY="${CMAKE_CURRENT_BINARY_DIR}")

file(GLOB sources "${generated}/*.cpp")
foreach(source IN LISTS sources)
  cmake_path(GET source STEM name)
  add_executable(${name} "${source}")
  target_include_directories(${name} PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
  target_link_libraries(${name} PRIVATE tranca::managed $<TARGET_NAME_IF_EXISTS:tranca_redis_plus_plus>)
  target_compile_options(${name} PRIVATE -Werror=unused-result) # A discarded guard releases its lock at once.
  tranca_test_flags(${name})
  tranca_asio_sources("${source}")
  add_dependencies(docs_test ${name})
endforeach()

if(TRANCA_TEST_PYTHON)
  tranca_add_check(docs_redis_py ${TRANCA_TEST_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/redis_py_test" "$<TARGET_FILE:snippets>")
else()
  tranca_add_skipped(docs_redis_py python3-redis)
endif()
