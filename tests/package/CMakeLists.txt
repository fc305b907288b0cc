# Tests the ways in which a project can consume the library. The find_package test is registered in ../managed/features.
include(consumer.cmake)

add_custom_target(installed_targets ALL)
add_dependencies(installed_targets tranca_managed)
if(TARGET virtual_time)
  add_dependencies(installed_targets virtual_time)
endif()
if(TRANCA_BUILD_TOOL)
  add_dependencies(installed_targets tranca_tool)
endif()

foreach(mode installed_core pkg_config deb boost_asio opentelemetry)
  tranca_add_consumer(${mode} "${PROJECT_BINARY_DIR}")
endforeach()
foreach(mode headers add_subdirectory shared own_hiredis conan core_only without_managed oldest_tools old_standard with_tls tls_option)
  tranca_add_consumer(${mode} "${PROJECT_SOURCE_DIR}")
endforeach()
tranca_add_check(package_mistakes "${CMAKE_CURRENT_SOURCE_DIR}/check_mistakes" "${CMAKE_CXX_COMPILER}")
