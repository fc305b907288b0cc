# Programs that get tranca through the targets that ../host has exported to HOST_DIR.
cmake_minimum_required(VERSION 3.22)
project(program LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)

find_package(tranca REQUIRED)
include("${HOST_DIR}/host-targets.cmake")

foreach(form compiled header_only)
  add_executable(${form} ../../consumer/main.cpp)
  target_link_libraries(${form} PRIVATE host::${form})
endforeach()
