# Stands for the one of Debian, which defines no target. CMAKE_FIND_PACKAGE_PREFER_CONFIG must not lead to it.
message(FATAL_ERROR "This is not the library's own module FindHiredis.cmake.")
