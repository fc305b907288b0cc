# Compiles and runs the C++ examples of the README, the guides and the public headers.

find_package(spdlog QUIET)
if(NOT PYTHON3 OR NOT spdlog_FOUND OR NOT TARGET tranca_locking_loop
   OR NOT EXISTS "${TRANCA_ASIO_INCLUDE_DIR}/asio/experimental/awaitable_operators.hpp")
  tranca_add_skipped(docs_test "python3, spdlog or Asio 1.19")
  return()
endif()

set(patterns docs/*.md README.md examples/README.md include/tranca/*.hpp include/tranca/locks/*.hpp
             include/tranca/semaphores/*.hpp include/tranca/adapters/*.hpp)
list(TRANSFORM patterns PREPEND "${PROJECT_SOURCE_DIR}/")
file(GLOB pages CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}" ${patterns})
if(NOT TARGET tranca_redis_plus_plus) # tests/redis_plus_plus reports that it is missing.
  list(REMOVE_ITEM pages docs/redis-plus-plus.md)
endif()
set_property(DIRECTORY "${PROJECT_SOURCE_DIR}" APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${pages} tests/docs/extract)

set(generated "${CMAKE_CURRENT_BINARY_DIR}/generated")
execute_process(COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/extract" "${generated}" ${pages}
                WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" COMMAND_ERROR_IS_FATAL ANY)

tranca_add_tests(docs_test "${CMAKE_CURRENT_SOURCE_DIR}/docs_test.cpp")
target_include_directories(docs_test PRIVATE "${generated}")
target_compile_definitions(docs_test PRIVATE TRANCA_EXAMPLE_DIRECTORY="${CMAKE_CURRENT_BINARY_DIR}")

file(GLOB sources "${generated}/*.cpp")
foreach(source IN LISTS sources)
  cmake_path(GET source STEM program)
  set(target docs_test_${program})
  add_executable(${target} "${source}")
  set_target_properties(${target} PROPERTIES OUTPUT_NAME ${program} CXX_STANDARD 17)
  if(program MATCHES "_cxx20$")
    set_target_properties(${target} PROPERTIES CXX_STANDARD 20)
  endif()
  target_include_directories(${target} PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
  target_link_libraries(${target} PRIVATE tranca::tranca tranca_locking_loop spdlog::spdlog
                                          $<TARGET_NAME_IF_EXISTS:tranca_redis_plus_plus>)
  # A discarded guard releases its lock at once, and compilers accept some of C++20 as an extension.
  target_compile_options(${target} PRIVATE -Werror=unused-result -pedantic-errors)
  tranca_test_flags(${target})
  add_dependencies(docs_test ${target})
endforeach()

tranca_add_check(docs_sql "${CMAKE_CURRENT_SOURCE_DIR}/sql_test")
tranca_add_check(docs_site "${PROJECT_SOURCE_DIR}/docs/site/build")

if(TRANCA_TEST_PYTHON)
  tranca_add_check(docs_redis_py ${TRANCA_TEST_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/redis_py_test"
                   "$<TARGET_FILE:docs_test_snippets>")
else()
  tranca_add_skipped(docs_redis_py python3-redis)
endif()
