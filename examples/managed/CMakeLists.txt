file(GLOB examples CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" *.cpp)
list(TRANSFORM examples REPLACE "[.]cpp$" "")

# Only asio_server needs standalone Asio (libasio-dev on Debian).
find_path(ASIO_INCLUDE_DIR asio.hpp)
if(ASIO_INCLUDE_DIR)
  tranca_asio_sources(asio_server.cpp)
else()
  list(REMOVE_ITEM examples asio_server)
endif()

# These examples use POSIX system calls directly.
if(WIN32)
  list(REMOVE_ITEM examples end_on_sigterm event_loop)
endif()

foreach(example IN LISTS examples)
  tranca_add_example(tranca_example_managed_${example} ${example}.cpp tranca::managed)
endforeach()
add_subdirectory(cxx17_application)
