# A user's project that brings its own hiredis 1.x, as FetchContent does: as a target, and with headers that stand in no folder
# named hiredis.
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)

add_library(hiredis INTERFACE)
add_library(hiredis::hiredis ALIAS hiredis)
target_include_directories(hiredis INTERFACE "$<BUILD_INTERFACE:${OWN_HIREDIS}>")
target_link_libraries(hiredis INTERFACE "${OWN_HIREDIS}/libhiredis.a")

add_subdirectory("${TRANCA_SOURCE_DIR}" tranca)

add_executable(consumer ../find_package/main.cpp)
target_link_libraries(consumer PRIVATE tranca::tranca hiredis::hiredis)
