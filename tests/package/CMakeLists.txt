# Tests the ways in which a project can consume the library. The find_package test is registered in ../checks.
include(consumer.cmake)

foreach(mode add_subdirectory export shared deb conan own_hiredis optional_packages unwritable_cache oldest_tools old_standard
             with_tls tls_option leaks clang_library gcc_library)
  tranca_add_consumer(${mode} "${PROJECT_SOURCE_DIR}")
endforeach()
tranca_add_check(dependency_search "${CMAKE_CURRENT_SOURCE_DIR}/check_dependency_search")
tranca_add_check(package_mistakes "${CMAKE_CURRENT_SOURCE_DIR}/check_mistakes" mistakes.cpp "${CMAKE_CXX_COMPILER}" -std=c++17)
if(TARGET tranca_locking_loop)
  tranca_add_check(locking_loop_mistakes "${CMAKE_CURRENT_SOURCE_DIR}/check_mistakes" locking_loop_mistakes.cpp
                   "${CMAKE_CXX_COMPILER}" -std=c++20 -DASIO_HAS_CO_AWAIT -DASIO_HAS_STD_COROUTINE
                   "-I${PROJECT_SOURCE_DIR}/examples/gateway" "-I${TRANCA_ASIO_INCLUDE_DIR}")
else()
  tranca_add_skipped(locking_loop_mistakes "libasio-dev or fmt")
endif()
