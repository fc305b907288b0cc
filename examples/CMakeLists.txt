# Builds one program from each source file. tests/system/examples runs them and checks their output.
file(GLOB examples CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *.cpp)
list(TRANSFORM examples REPLACE "[.]cpp$" "")

# Only asio_server needs standalone Asio (libasio-dev on Debian).
find_path(ASIO_INCLUDE_DIR asio.hpp)
if(ASIO_INCLUDE_DIR)
  tranca_asio_sources(asio_server.cpp)
else()
  list(REMOVE_ITEM examples asio_server)
endif()

# These examples use Linux or POSIX system calls directly.
if(NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
  list(REMOVE_ITEM examples failure_modes)
endif()
if(WIN32)
  list(REMOVE_ITEM examples end_on_sigterm event_loop)
endif()

if(TRANCA_BUILD_CLIENT)
  add_subdirectory(cxx17_application)
else()
  list(FILTER examples INCLUDE REGEX "^basic_")
endif()

foreach(example IN LISTS examples)
  add_executable(tranca_example_${example} ${example}.cpp)
  set_target_properties(tranca_example_${example} PROPERTIES OUTPUT_NAME ${example})
  target_link_libraries(tranca_example_${example} PRIVATE tranca::basic)
  if(NOT example MATCHES "^basic_")
    target_link_libraries(tranca_example_${example} PRIVATE tranca::tranca)
  endif()
  tranca_warnings(tranca_example_${example})
  if(COMMAND tranca_test_flags)
    tranca_test_flags(tranca_example_${example})
  endif()
endforeach()

find_package(Threads REQUIRED)
target_link_libraries(tranca_example_basic_calls_per_account PRIVATE Threads::Threads)
