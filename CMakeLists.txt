# tranca: distributed locks and semaphores backed by Redis.
#
# Link tranca::tranca or tranca::header_only. As a subproject, tranca builds only what the parent project links.
cmake_minimum_required(VERSION 3.22...3.25)

project(
  tranca
  VERSION 5.3.2
  DESCRIPTION "Distributed locks and semaphores for C++, backed by Redis"
  LANGUAGES CXX)

file(STRINGS include/tranca/version.hpp tranca_version REGEX "^#define TRANCA_VERSION_")
list(TRANSFORM tranca_version REPLACE "[^0-9]" "")
if(NOT tranca_version STREQUAL "${PROJECT_VERSION_MAJOR};${PROJECT_VERSION_MINOR};${PROJECT_VERSION_PATCH}")
  message(FATAL_ERROR "include/tranca/version.hpp does not have the version ${PROJECT_VERSION}")
endif()

option(TRANCA_BUILD_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(TRANCA_BUILD_FUZZ "Build the fuzz targets (needs clang)" OFF)
option(TRANCA_BUILD_BENCH "Build the benchmarks" ${PROJECT_IS_TOP_LEVEL})
option(TRANCA_BUILD_EXAMPLES "Build the examples" ${PROJECT_IS_TOP_LEVEL})
option(TRANCA_INSTALL "Generate the install target and the package files" ${PROJECT_IS_TOP_LEVEL})
option(TRANCA_WARNINGS_AS_ERRORS "Treat compiler warnings as errors in a top-level build" OFF)
set(TRANCA_WITH_TLS AUTO CACHE STRING "TLS, which needs OpenSSL and hiredis_ssl: AUTO, ON or OFF")
set_property(CACHE TRANCA_WITH_TLS PROPERTY STRINGS AUTO ON OFF)
set(TRANCA_SANITIZE "" CACHE STRING "Sanitizers: empty, address (with undefined) or thread")
set_property(CACHE TRANCA_SANITIZE PROPERTY STRINGS "" address thread)

if(PROJECT_IS_TOP_LEVEL)
  include(cmake/top_level.cmake)
endif()

include(cmake/systems.cmake)
include(cmake/warnings.cmake)
include(cmake/sanitizers.cmake)

list(PREPEND CMAKE_MODULE_PATH "${PROJECT_SOURCE_DIR}/cmake")
# MODULE selects cmake/FindHiredis.cmake even if CMAKE_FIND_PACKAGE_PREFER_CONFIG is set, as it is under Conan.
find_package(Hiredis 0.14.1 MODULE REQUIRED)
find_package(Threads REQUIRED)
include(cmake/tls.cmake)

add_subdirectory(src)

if(TRANCA_INSTALL)
  include(cmake/install.cmake)
endif()

if(DEFINED BUILD_TESTING AND NOT BUILD_TESTING)
  set(TRANCA_BUILD_TESTS OFF)
endif()

if(TRANCA_BUILD_TESTS AND NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
  enable_testing()
  add_subdirectory(tests/portability) # the other tests need Linux
elseif(TRANCA_BUILD_TESTS)
  if(NOT TARGET GTest::gmock)
    find_package(GTest QUIET)
  endif()
  if(TARGET GTest::gmock)
    enable_testing()
    add_subdirectory(tests)
  else()
    message(STATUS "tranca: the tests are not built, because GoogleTest or GoogleMock is missing.")
  endif()
endif()
if(TRANCA_BUILD_FUZZ)
  add_subdirectory(tests/verify/fuzz)
endif()
if(TRANCA_BUILD_EXAMPLES)
  add_subdirectory(examples)
endif()
if(TRANCA_BUILD_BENCH)
  add_subdirectory(bench)
endif()
