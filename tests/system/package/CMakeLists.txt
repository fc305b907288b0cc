# How a user's project meets the library. ../../features tests find_package.
include(consumer.cmake)

file(READ "${PROJECT_SOURCE_DIR}/cmake/vcpkg/tranca/vcpkg.json" port)
string(JSON port_version GET "${port}" version)
if(NOT port_version STREQUAL PROJECT_VERSION)
  message(FATAL_ERROR "cmake/vcpkg/tranca/vcpkg.json is of version ${port_version}, the project of ${PROJECT_VERSION}")
endif()

add_custom_target(installed_targets ALL)
add_dependencies(installed_targets tranca)
if(TRANCA_BUILD_TOOL)
  add_dependencies(installed_targets tranca_tool)
endif()

foreach(mode pkg_config deb boost_asio opentelemetry)
  tranca_add_consumer(${mode} "${PROJECT_BINARY_DIR}")
endforeach()
foreach(mode headers add_subdirectory shared own_hiredis conan)
  tranca_add_consumer(${mode} "${PROJECT_SOURCE_DIR}")
endforeach()
tranca_add_check(package_mistakes "${CMAKE_CURRENT_SOURCE_DIR}/check_mistakes" "${CMAKE_CXX_COMPILER}")

if(TARGET docs)
  tranca_add_check(docs "${CMAKE_COMMAND}" --build "${PROJECT_BINARY_DIR}" --target docs)
else()
  tranca_add_skipped(docs Doxygen)
endif()
