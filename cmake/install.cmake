# Installs the library, its headers, and relocatable package files for CMake and pkg-config.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(tranca_package_dir "${CMAKE_INSTALL_LIBDIR}/cmake/tranca")
set(tranca_pkg_config_files tranca.pc)
if(TRANCA_BUILD_MANAGED)
  list(APPEND tranca_pkg_config_files tranca-managed.pc)
endif()

install(TARGETS tranca_header_only tranca tranca_managed EXPORT tranca_targets
        INCLUDES DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}")
install(DIRECTORY include/tranca TYPE INCLUDE FILES_MATCHING PATTERN "*.hpp" PATTERN "*.ipp")
install(DIRECTORY docs/ TYPE DOC FILES_MATCHING PATTERN "*.md" PATTERN site EXCLUDE)
install(
  EXPORT tranca_targets
  NAMESPACE tranca::
  FILE tranca-targets.cmake
  DESTINATION "${tranca_package_dir}")

# The structures of hiredis differ between minor versions, so programs need the one that the library was compiled with.
string(REGEX MATCH "^([0-9]+)\\.([0-9]+)" tranca_hiredis_series "${Hiredis_VERSION}")
math(EXPR tranca_hiredis_next "${CMAKE_MATCH_2} + 1")
set(tranca_hiredis_next_series "${CMAKE_MATCH_1}.${tranca_hiredis_next}")

# The users of a static library link its private dependencies too.
set(TRANCA_MANAGED_PACKAGES "")
if(TRANCA_BUILD_MANAGED AND NOT BUILD_SHARED_LIBS)
  set(TRANCA_MANAGED_PACKAGES fmt)
  if(TRANCA_HAS_TLS)
    list(APPEND TRANCA_MANAGED_PACKAGES OpenSSL)
  endif()
endif()

set(TRANCA_HIREDIS_COMPONENTS "")
set(TRANCA_PC_CORE_REQUIRES "")
if(TRANCA_CORE_HAS_TLS)
  set(TRANCA_HIREDIS_COMPONENTS "COMPONENTS ssl")
  set(TRANCA_PC_CORE_REQUIRES "hiredis_ssl, openssl,")
endif()

configure_package_config_file(cmake/tranca-config.cmake.in "${PROJECT_BINARY_DIR}/package/tranca-config.cmake"
                              INSTALL_DESTINATION "${tranca_package_dir}" NO_SET_AND_CHECK_MACRO)
write_basic_package_version_file("${PROJECT_BINARY_DIR}/package/tranca-config-version.cmake"
                                 COMPATIBILITY SameMajorVersion)
install(
  FILES "${PROJECT_BINARY_DIR}/package/tranca-config.cmake"
        "${PROJECT_BINARY_DIR}/package/tranca-config-version.cmake" "${PROJECT_SOURCE_DIR}/cmake/FindHiredis.cmake"
  DESTINATION "${tranca_package_dir}")

# pkg-config: paths are relative to the .pc file, so that the tree may be moved.
set(TRANCA_PC_REQUIRES fmt)
if(TRANCA_HAS_TLS)
  string(APPEND TRANCA_PC_REQUIRES ", openssl")
endif()
# The static managed locks must link without `--static`, which would also ask for what a static OpenSSL needs.
if(BUILD_SHARED_LIBS)
  set(TRANCA_PC_REQUIRES_PRIVATE "${TRANCA_PC_REQUIRES}")
  set(TRANCA_PC_REQUIRES "")
endif()
set(TRANCA_PC_CFLAGS ${TRANCA_SYSTEM_CFLAGS})
list(TRANSFORM TRANCA_SYSTEM_LIBRARIES PREPEND -l OUTPUT_VARIABLE TRANCA_PC_LIBS)
foreach(flags TRANCA_PC_CFLAGS TRANCA_PC_LIBS)
  if(NOT MSVC)
    list(APPEND ${flags} -pthread)
  endif()
  list(JOIN ${flags} " " ${flags})
endforeach()
foreach(kind LIBDIR INCLUDEDIR)
  if(IS_ABSOLUTE "${CMAKE_INSTALL_${kind}}")
    set(TRANCA_PC_${kind} "${CMAKE_INSTALL_${kind}}")
  else()
    set(TRANCA_PC_${kind} "\${prefix}/${CMAKE_INSTALL_${kind}}")
  endif()
endforeach()
if(IS_ABSOLUTE "${CMAKE_INSTALL_LIBDIR}")
  set(TRANCA_PC_PREFIX "${CMAKE_INSTALL_PREFIX}")
else()
  file(RELATIVE_PATH tranca_pc_up "/p/${CMAKE_INSTALL_LIBDIR}/pkgconfig" "/p")
  string(REGEX REPLACE "/$" "" tranca_pc_up "${tranca_pc_up}")
  set(TRANCA_PC_PREFIX "\${pcfiledir}/${tranca_pc_up}")
endif()
foreach(file IN LISTS tranca_pkg_config_files)
  configure_file(cmake/${file}.in "${PROJECT_BINARY_DIR}/package/${file}" @ONLY)
  install(FILES "${PROJECT_BINARY_DIR}/package/${file}" DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig")
endforeach()

# `cmake/scripts/build package --target package` builds a Debian package with the library, the headers and the CLI.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "The authors of tranca")
set(CPACK_DEBIAN_PACKAGE_NAME libtranca-dev)
set(CPACK_DEBIAN_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_DEPENDS libhiredis-dev)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_STRIP_FILES ON)
if(TRANCA_BUILD_MANAGED)
  string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS ", libfmt-dev")
endif()
if(TRANCA_CORE_HAS_TLS OR (TRANCA_BUILD_MANAGED AND TRANCA_HAS_TLS))
  string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS ", libssl-dev")
endif()
include(CPack)
