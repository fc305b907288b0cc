# Stands in for Debian's file, which defines no target. It must not be used even with CMAKE_FIND_PACKAGE_PREFER_CONFIG.
message(FATAL_ERROR "HiredisConfig.cmake was used instead of the library's FindHiredis.cmake.")
