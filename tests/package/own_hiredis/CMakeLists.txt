# A consumer that provides hiredis 1.x as FetchContent would: as a target whose headers are not in a hiredis/ directory.
# It also turns a warning that almost any code triggers into an error.
cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES CXX)

add_library(hiredis INTERFACE)
add_library(hiredis::hiredis ALIAS hiredis)
target_include_directories(hiredis INTERFACE "$<BUILD_INTERFACE:${OWN_HIREDIS}>")
target_link_libraries(hiredis INTERFACE "${OWN_HIREDIS}/libhiredis.a")

add_compile_options(-Werror=padded)
add_subdirectory("${TRANCA_SOURCE_DIR}" tranca)

add_executable(consumer ../consumer/main.cpp)
set_target_properties(consumer PROPERTIES CXX_STANDARD 17)
target_link_libraries(consumer PRIVATE tranca::tranca hiredis::hiredis)
