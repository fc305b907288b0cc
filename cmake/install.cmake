# Installs the library, its headers, and relocatable package files for CMake and pkg-config.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(tranca_package_dir "${CMAKE_INSTALL_LIBDIR}/cmake/tranca")

install(TARGETS tranca_header_only tranca EXPORT tranca_targets INCLUDES DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}")
install(DIRECTORY include/tranca TYPE INCLUDE FILES_MATCHING PATTERN "*.hpp" PATTERN "*.ipp")
install(
  EXPORT tranca_targets
  NAMESPACE tranca::
  FILE tranca-targets.cmake
  DESTINATION "${tranca_package_dir}")

# The structures of hiredis differ between minor versions, so programs need the one that the library was compiled with.
string(REGEX MATCH "^([0-9]+)\\.([0-9]+)" tranca_hiredis_series "${Hiredis_VERSION}")
math(EXPR tranca_hiredis_next "${CMAKE_MATCH_2} + 1")
set(tranca_hiredis_next_series "${CMAKE_MATCH_1}.${tranca_hiredis_next}")

set(TRANCA_HIREDIS_COMPONENTS "")
set(TRANCA_PC_REQUIRES "")
if(TRANCA_HAS_TLS)
  set(TRANCA_HIREDIS_COMPONENTS "COMPONENTS ssl")
  set(TRANCA_PC_REQUIRES "hiredis_ssl, openssl,")
endif()

# configure_package_config_file() would make the package overwrite the PACKAGE_PREFIX_DIR of one that depends on tranca.
configure_file(cmake/tranca-config.cmake.in "${PROJECT_BINARY_DIR}/package/tranca-config.cmake" @ONLY)
write_basic_package_version_file("${PROJECT_BINARY_DIR}/package/tranca-config-version.cmake"
                                 COMPATIBILITY SameMajorVersion)
install(
  FILES "${PROJECT_BINARY_DIR}/package/tranca-config.cmake"
        "${PROJECT_BINARY_DIR}/package/tranca-config-version.cmake" "${PROJECT_SOURCE_DIR}/cmake/FindHiredis.cmake"
  DESTINATION "${tranca_package_dir}")

# The build tree has the same package, because a parent project cannot export() a target that links tranca without it.
export(EXPORT tranca_targets NAMESPACE tranca:: FILE "${PROJECT_BINARY_DIR}/package/tranca-targets.cmake")
configure_file(cmake/FindHiredis.cmake "${PROJECT_BINARY_DIR}/package/FindHiredis.cmake" COPYONLY)

# export() would fail if the parent project's own fmt is in no export set, so that dependency must be optional.
get_target_property(tranca_libraries tranca_header_only INTERFACE_LINK_LIBRARIES)
list(TRANSFORM tranca_libraries REPLACE "fmt::fmt" "$<TARGET_NAME_IF_EXISTS:fmt::fmt>")
set_property(TARGET tranca_header_only PROPERTY INTERFACE_LINK_LIBRARIES ${tranca_libraries})

# pkg-config: paths are relative to the .pc file, so that the tree may be moved.
list(TRANSFORM TRANCA_SYSTEM_LIBRARIES PREPEND -l OUTPUT_VARIABLE TRANCA_PC_LIBS)
if(NOT MSVC)
  list(APPEND TRANCA_PC_LIBS -pthread)
  if(CMAKE_DL_LIBS STREQUAL "dl")
    list(APPEND TRANCA_PC_LIBS -ldl)
  endif()
endif()
list(JOIN TRANCA_PC_LIBS " " TRANCA_PC_LIBS)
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
configure_file(cmake/tranca.pc.in "${PROJECT_BINARY_DIR}/package/tranca.pc" @ONLY)
install(FILES "${PROJECT_BINARY_DIR}/package/tranca.pc" DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig")

# In a subproject, the documentation directory and the CPack configuration belong to the parent project.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

install(DIRECTORY docs/ TYPE DOC FILES_MATCHING PATTERN "*.md" PATTERN site EXCLUDE)

# `cmake/scripts/build package --target package` builds a Debian package with the library and its headers.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "The authors of tranca")
set(CPACK_DEBIAN_PACKAGE_NAME libtranca-dev)
set(CPACK_DEBIAN_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_DEPENDS libhiredis-dev)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_STRIP_FILES ON)
if(TRANCA_HAS_TLS)
  string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS ", libssl-dev")
endif()
include(CPack)
