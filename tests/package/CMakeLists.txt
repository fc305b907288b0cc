# Tests the ways in which a project can consume the library. The find_package test is registered in ../managed/features.
include(consumer.cmake)

add_custom_target(installed_targets ALL)
foreach(target tranca tranca_managed tranca_tool virtual_time)
  if(TARGET ${target})
    add_dependencies(installed_targets ${target})
  endif()
endforeach()

tranca_add_consumer(installed_core "${PROJECT_BINARY_DIR}")
foreach(mode add_subdirectory shared own_hiredis core_only optional_packages oldest_tools old_standard with_tls)
  tranca_add_consumer(${mode} "${PROJECT_SOURCE_DIR}")
endforeach()
tranca_add_check(package_mistakes "${CMAKE_CURRENT_SOURCE_DIR}/check_mistakes" mistakes.cpp "${CMAKE_CXX_COMPILER}" -std=c++17)

if(TRANCA_BUILD_MANAGED)
  add_subdirectory(managed)
endif()
