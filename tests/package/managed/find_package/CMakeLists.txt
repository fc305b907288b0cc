# A consumer that finds the installed library and links it into both a program and a plugin.
cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES CXX)

find_package(tranca 4.0 REQUIRED COMPONENTS managed)

add_executable(consumer main.cpp sloppy.cpp)
target_link_libraries(consumer PRIVATE tranca::managed)

add_library(plugin MODULE plugin.cpp)
target_link_libraries(plugin PRIVATE tranca::managed)
target_link_options(plugin PRIVATE -Wl,--no-undefined)

add_executable(host host.cpp)
target_link_libraries(host PRIVATE tranca::managed ${CMAKE_DL_LIBS})
