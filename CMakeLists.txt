# tranca: distributed locks and semaphores backed by Redis.
#
# The core is tranca::tranca, or tranca::header_only, and the optional managed locks are tranca::managed. As a subproject,
# tranca builds only what the parent project links.
cmake_minimum_required(VERSION 3.22...3.25)

project(
  tranca
  VERSION 4.1.0
  DESCRIPTION "Distributed locks and semaphores for C++, backed by Redis"
  LANGUAGES CXX)

file(STRINGS include/tranca/version.hpp tranca_version REGEX "^#define TRANCA_VERSION_")
list(TRANSFORM tranca_version REPLACE "[^0-9]" "")
if(NOT tranca_version STREQUAL "${PROJECT_VERSION_MAJOR};${PROJECT_VERSION_MINOR};${PROJECT_VERSION_PATCH}")
  message(FATAL_ERROR "include/tranca/version.hpp does not have the version ${PROJECT_VERSION}")
endif()

option(TRANCA_BUILD_MANAGED "Build the managed locks, which need C++20, if fmt is found" ON)
option(TRANCA_BUILD_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(TRANCA_BUILD_FUZZ "Build the fuzz targets (needs clang)" OFF)
option(TRANCA_BUILD_BENCH "Build the benchmarks" ${PROJECT_IS_TOP_LEVEL})
option(TRANCA_BUILD_EXAMPLES "Build the examples" ${PROJECT_IS_TOP_LEVEL})
option(TRANCA_BUILD_TOOL "Build the CLI (needs Linux, CLI11 and nlohmann-json)" ${PROJECT_IS_TOP_LEVEL})
option(TRANCA_INSTALL "Generate the install target and the package files" ${PROJECT_IS_TOP_LEVEL})
option(TRANCA_WARNINGS_AS_ERRORS "Treat compiler warnings as errors in a top-level build" OFF)
option(TRANCA_UNITY "Use a unity build, which is faster but can hide a missing include" ON)
option(TRANCA_PLAIN_POSIX "Avoid Linux-specific system calls, to test the macOS and FreeBSD code on Linux" OFF)
set(TRANCA_PROGRAM_FLAGS "" CACHE STRING "Flags for the CLI and the benchmarks, which the presets for testing do not optimize")
mark_as_advanced(TRANCA_UNITY TRANCA_PLAIN_POSIX TRANCA_PROGRAM_FLAGS)
set(TRANCA_WITH_TLS AUTO CACHE STRING "TLS, which needs OpenSSL and for the core also hiredis_ssl: AUTO, ON or OFF")
set_property(CACHE TRANCA_WITH_TLS PROPERTY STRINGS AUTO ON OFF)
set(TRANCA_SANITIZE "" CACHE STRING "Sanitizers: empty, address (with undefined) or thread")
set_property(CACHE TRANCA_SANITIZE PROPERTY STRINGS "" address thread)

if(PROJECT_IS_TOP_LEVEL)
  include(cmake/top_level.cmake)
endif()

# The core needs only hiredis, so a reason for not building the managed locks is no error unless something links them.
set(tranca_managed_needs "")
if(NOT EXISTS "${PROJECT_SOURCE_DIR}/src/managed")
  set(tranca_managed_needs "the sources in src/managed")
elseif(NOT TRANCA_BUILD_MANAGED)
  set(tranca_managed_needs "TRANCA_BUILD_MANAGED=ON")
elseif(NOT TARGET fmt::fmt) # A parent project may bring its own.
  find_package(fmt QUIET)
  if(NOT TARGET fmt::fmt)
    set(tranca_managed_needs "fmt (Debian, Ubuntu: libfmt-dev)")
  endif()
endif()
if(tranca_managed_needs)
  message(STATUS "tranca: only the core is built, because the managed locks and the CLI need ${tranca_managed_needs}")
  foreach(part MANAGED TOOL FUZZ)
    set(TRANCA_BUILD_${part} OFF)
  endforeach()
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

if(TRANCA_BUILD_MANAGED)
  add_subdirectory(src/managed)
else()
  # CMake reports a link item with "::" as a missing target, and so shows this sentence to a project that links the stub.
  add_library(tranca_managed INTERFACE)
  target_link_libraries(tranca_managed INTERFACE "tranca::managed needs ${tranca_managed_needs} when tranca is configured")
endif()
add_library(tranca::managed ALIAS tranca_managed)
set_target_properties(tranca_managed PROPERTIES EXPORT_NAME managed)

if(TRANCA_BUILD_TOOL)
  find_package(CLI11 QUIET)
  find_package(nlohmann_json QUIET)
  if(CLI11_FOUND AND nlohmann_json_FOUND)
    add_subdirectory(src/tool)
  else()
    set(TRANCA_BUILD_TOOL OFF)
    set(tranca_tool_lacks "CLI11 or nlohmann-json")
    message(STATUS "tranca: the CLI is not built, because ${tranca_tool_lacks} is missing.")
  endif()
endif()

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
