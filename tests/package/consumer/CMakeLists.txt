# A strict C++17 project without fmt, which uses tranca as a subproject or as an installed package.
cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_DISABLE_FIND_PACKAGE_fmt ON)
add_compile_options(-pedantic-errors -Werror -Wpadded) # The last one fires for almost any header.

if(TRANCA_SOURCE_DIR)
  add_subdirectory("${TRANCA_SOURCE_DIR}" tranca)
else()
  find_package(tranca 5.0 REQUIRED)
endif()

add_executable(consumer main.cpp)
target_link_libraries(consumer PRIVATE tranca::tranca)

add_executable(header_only_consumer main.cpp)
target_link_libraries(header_only_consumer PRIVATE tranca::header_only)

# Even the static library can be linked into a shared object.
add_library(plugin MODULE main.cpp)
target_link_libraries(plugin PRIVATE tranca::tranca)
target_link_options(plugin PRIVATE -Wl,--no-undefined)
