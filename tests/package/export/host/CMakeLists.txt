# A project that has tranca as a subproject, and exports a library that links it, both from its build tree and on install.
cmake_minimum_required(VERSION 3.22)
project(host LANGUAGES CXX)

# The host's own fmt belongs to no export set, so tranca's export must not require it.
add_library(fmt INTERFACE)
add_library(fmt::fmt ALIAS fmt)
target_compile_definitions(fmt INTERFACE FMT_OF_THE_HOST)

set(TRANCA_INSTALL ON)
add_subdirectory("${TRANCA_SOURCE_DIR}" tranca)

add_library(compiled INTERFACE)
target_link_libraries(compiled INTERFACE tranca::tranca)
add_library(header_only INTERFACE)
target_link_libraries(header_only INTERFACE tranca::header_only)

install(TARGETS compiled header_only EXPORT host_targets)
install(EXPORT host_targets NAMESPACE host:: FILE host-targets.cmake DESTINATION .)
export(EXPORT host_targets NAMESPACE host:: FILE host-targets.cmake)
