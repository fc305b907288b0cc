# How a user's project meets the library: installed and found by CMake or by pkg-config, from its headers alone, or as a subdirectory. Each of
# the consumers below is built and run; run_consumer also checks that nothing of ours leaks into them.

file(READ "${PROJECT_SOURCE_DIR}/cmake/vcpkg/tranca/vcpkg.json" port)
string(JSON port_version GET "${port}" version)
if(NOT port_version STREQUAL PROJECT_VERSION)
  message(FATAL_ERROR "cmake/vcpkg/tranca/vcpkg.json is of version ${port_version}, the project of ${PROJECT_VERSION}")
endif()

set(installed "${CMAKE_CURRENT_BINARY_DIR}/installed tree")
set(run
    "${CMAKE_COMMAND}" -E env "CMAKE=${CMAKE_COMMAND}" "GENERATOR=${CMAKE_GENERATOR}" "CXX=${CMAKE_CXX_COMPILER}"
    "LAUNCHER=${TRANCA_CCACHE}" "HIREDIS_ROOT=${HIREDIS_ROOT}" "HIREDIS_LIBRARY=${HIREDIS_LIBRARY}"
    "${CMAKE_CURRENT_SOURCE_DIR}/run_consumer")

function(package_test name)
  add_test(NAME package_${name} COMMAND ${run} ${ARGN})
  set_tests_properties(package_${name} PROPERTIES LABELS package TIMEOUT 600)
endfunction()

# Installed to one place and moved to another, so that no path of the first one can be in use.
package_test(install install "${PROJECT_BINARY_DIR}" "${installed}")
set_tests_properties(package_install PROPERTIES FIXTURES_SETUP tranca_installed)

package_test(find_package find_package "${installed}" "${CMAKE_CURRENT_BINARY_DIR}/find package")
package_test(pkg_config pkg_config "${installed}" "${CMAKE_CURRENT_BINARY_DIR}/pkg config")
set_tests_properties(package_find_package package_pkg_config PROPERTIES FIXTURES_REQUIRED tranca_installed)

add_dependencies(tranca_tests_package tranca)

find_program(TRANCA_DPKG_DEB dpkg-deb)
mark_as_advanced(TRANCA_DPKG_DEB)
if(TRANCA_DPKG_DEB)
  package_test(deb deb "${PROJECT_BINARY_DIR}" "${CMAKE_CURRENT_BINARY_DIR}/debian package")
  set_tests_properties(package_deb PROPERTIES LABELS "package;guest")
endif()
package_test(conan conan "${PROJECT_SOURCE_DIR}" "${CMAKE_CURRENT_BINARY_DIR}/conan package")
set_tests_properties(package_conan PROPERTIES SKIP_RETURN_CODE 77)

package_test(headers headers "${PROJECT_SOURCE_DIR}" "${CMAKE_CURRENT_BINARY_DIR}/headers only")
package_test(add_subdirectory add_subdirectory "${PROJECT_SOURCE_DIR}" "${CMAKE_CURRENT_BINARY_DIR}/add subdirectory")
add_test(NAME package_mistakes COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check_mistakes" "${CMAKE_CXX_COMPILER}")
set_tests_properties(package_mistakes PROPERTIES LABELS package TIMEOUT 120)

package_test(shared shared "${PROJECT_SOURCE_DIR}" "${CMAKE_CURRENT_BINARY_DIR}/shared library")
package_test(own_hiredis own_hiredis "${PROJECT_SOURCE_DIR}" "${CMAKE_CURRENT_BINARY_DIR}/own hiredis")
set_tests_properties(package_own_hiredis PROPERTIES SKIP_RETURN_CODE 77)
# These compile the whole library.
set_tests_properties(package_add_subdirectory package_shared package_own_hiredis PROPERTIES LABELS "package;guest")
