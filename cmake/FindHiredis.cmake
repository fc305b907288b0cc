# Finds hiredis 0.14.1 or newer.
#
#   find_package(Hiredis 0.14.1 MODULE REQUIRED)
#
# If the parent project has already defined the target hiredis::hiredis or hiredis, that target is used, because two copies
# of hiredis in one program would conflict. Otherwise the module searches only HIREDIS_ROOT (a CMake or environment variable)
# if it is set, or else CMake's default locations. With the vcpkg toolchain, it uses the vcpkg package.
#
# Sets Hiredis_FOUND and Hiredis_VERSION. The target Hiredis::hiredis is included as <hiredis/...>. If that hiredis comes with
# hiredis_ssl, the module also sets Hiredis_ssl_FOUND and defines Hiredis::ssl, whose users have to link OpenSSL too.

# Returns the first of these targets that exists, or an empty string.
function(_hiredis_target result)
  set(${result} "" PARENT_SCOPE)
  foreach(name IN LISTS ARGN)
    if(TARGET ${name})
      set(${result} ${name} PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

# Finds the include directory in which <hiredis/hiredis.h> is the target's header. The source tree of hiredis has no
# hiredis/ subdirectory, so in that case a symbolic link is created in the build tree.
function(_hiredis_include_dir result target)
  get_target_property(directories ${target} INTERFACE_INCLUDE_DIRECTORIES)
  # This includes the directories inside generator expressions.
  string(REGEX REPLACE "<[A-Z_]+:" ";" directories "${directories}")
  string(REGEX MATCHALL "([A-Za-z]:)?/[^;<>]+" directories "${directories}")
  foreach(directory IN LISTS directories)
    if(EXISTS "${directory}/hiredis/hiredis.h")
      set(${result} "${directory}" PARENT_SCOPE)
      return()
    elseif(EXISTS "${directory}/hiredis.h")
      set(made "${CMAKE_CURRENT_BINARY_DIR}/hiredis_headers")
      file(MAKE_DIRECTORY "${made}")
      file(CREATE_LINK "${directory}" "${made}/hiredis" SYMBOLIC)
      set(${result} "${made}" PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

if(NOT HIREDIS_ROOT AND DEFINED ENV{HIREDIS_ROOT})
  set(HIREDIS_ROOT "$ENV{HIREDIS_ROOT}")
endif()

set(_hiredis_where "")
if(HIREDIS_ROOT)
  set(_hiredis_where HINTS "${HIREDIS_ROOT}" NO_DEFAULT_PATH)
endif()
set(_hiredis_lib_suffixes lib lib64)
if(CMAKE_LIBRARY_ARCHITECTURE)
  list(PREPEND _hiredis_lib_suffixes lib/${CMAKE_LIBRARY_ARCHITECTURE})
endif()

# Cached results are stale once HIREDIS_ROOT has changed.
if(NOT "${HIREDIS_ROOT}" STREQUAL "${_HIREDIS_LAST_ROOT}")
  unset(HIREDIS_INCLUDE_DIR CACHE)
  unset(HIREDIS_LIBRARY CACHE)
  unset(HIREDIS_SSL_LIBRARY CACHE)
  set(_HIREDIS_LAST_ROOT "${HIREDIS_ROOT}" CACHE INTERNAL "")
endif()

# Only vcpkg's package file knows both the debug and the release library.
if(VCPKG_TOOLCHAIN AND NOT HIREDIS_ROOT AND NOT TARGET hiredis)
  find_package(hiredis CONFIG QUIET)
  find_package(hiredis_ssl CONFIG QUIET)
endif()

_hiredis_target(_hiredis_own hiredis::hiredis hiredis)
if(_hiredis_own)
  set(HIREDIS_LIBRARY ${_hiredis_own})
  _hiredis_include_dir(HIREDIS_INCLUDE_DIR ${_hiredis_own})
else()
  find_library(HIREDIS_LIBRARY hiredis ${_hiredis_where} PATH_SUFFIXES ${_hiredis_lib_suffixes} DOC "hiredis")
endif()
# A target need not list its include directory if that is on the default search path.
if(NOT HIREDIS_INCLUDE_DIR)
  find_path(HIREDIS_INCLUDE_DIR hiredis/hiredis.h ${_hiredis_where} PATH_SUFFIXES include
            DOC "Directory that contains hiredis/hiredis.h")
endif()
# A project's own find module may have set the same variable to the hiredis/ directory itself.
set(_hiredis_include "${HIREDIS_INCLUDE_DIR}")
if(NOT EXISTS "${_hiredis_include}/hiredis/hiredis.h")
  string(REGEX REPLACE "/hiredis/?$" "" _hiredis_include "${_hiredis_include}")
endif()

# hiredis_ssl is a target of the parent project, or a file beside hiredis. Any other would belong to another version.
_hiredis_target(_hiredis_own_ssl hiredis::hiredis_ssl hiredis_ssl)
set(_hiredis_file "${HIREDIS_LIBRARY}")
if(_hiredis_own)
  get_target_property(_hiredis_is_imported ${_hiredis_own} IMPORTED)
  set(_hiredis_file "")
  if(_hiredis_is_imported)
    get_target_property(_hiredis_file ${_hiredis_own} LOCATION)
  endif()
endif()
if(_hiredis_own_ssl)
  set(HIREDIS_SSL_LIBRARY ${_hiredis_own_ssl})
elseif(_hiredis_file)
  get_filename_component(_hiredis_directory "${_hiredis_file}" DIRECTORY)
  find_library(HIREDIS_SSL_LIBRARY hiredis_ssl PATHS "${_hiredis_directory}" NO_DEFAULT_PATH DOC "hiredis_ssl")
endif()
mark_as_advanced(HIREDIS_INCLUDE_DIR HIREDIS_LIBRARY HIREDIS_SSL_LIBRARY)

set(Hiredis_ssl_FOUND FALSE)
if(HIREDIS_SSL_LIBRARY AND EXISTS "${_hiredis_include}/hiredis/hiredis_ssl.h")
  set(Hiredis_ssl_FOUND TRUE)
endif()

set(Hiredis_VERSION "")
if(HIREDIS_INCLUDE_DIR)
  foreach(_hiredis_part MAJOR MINOR PATCH)
    set(_hiredis_line "")
    file(STRINGS "${_hiredis_include}/hiredis/hiredis.h" _hiredis_line
         REGEX "^#define[ \t]+HIREDIS_${_hiredis_part}[ \t]+[0-9]+")
    string(REGEX MATCH "[0-9]+" _hiredis_number "${_hiredis_line}")
    string(APPEND Hiredis_VERSION "${_hiredis_number}.")
  endforeach()
  string(REGEX REPLACE "\\.$" "" Hiredis_VERSION "${Hiredis_VERSION}")
endif()

include(FindPackageHandleStandardArgs)
find_package_handle_standard_args(
  Hiredis
  REQUIRED_VARS HIREDIS_LIBRARY HIREDIS_INCLUDE_DIR
  VERSION_VAR Hiredis_VERSION
  HANDLE_VERSION_RANGE HANDLE_COMPONENTS
  REASON_FAILURE_MESSAGE
    "Debian, Ubuntu: install the package libhiredis-dev. macOS: brew install hiredis. Windows: vcpkg install hiredis. Elsewhere: set HIREDIS_ROOT to the prefix that holds include/hiredis/hiredis.h. The component ssl is the library hiredis_ssl of hiredis 1.x.")

# The library is either a file or a target of the parent project.
if(Hiredis_FOUND AND NOT TARGET Hiredis::hiredis)
  if(TARGET ${HIREDIS_LIBRARY})
    add_library(Hiredis::hiredis INTERFACE IMPORTED)
    set_property(TARGET Hiredis::hiredis PROPERTY INTERFACE_LINK_LIBRARIES ${HIREDIS_LIBRARY})
  else()
    add_library(Hiredis::hiredis UNKNOWN IMPORTED)
    set_property(TARGET Hiredis::hiredis PROPERTY IMPORTED_LOCATION "${HIREDIS_LIBRARY}")
    set_property(TARGET Hiredis::hiredis PROPERTY INTERFACE_LINK_LIBRARIES $<$<PLATFORM_ID:Windows>:ws2_32>)
  endif()
  set_property(TARGET Hiredis::hiredis PROPERTY INTERFACE_INCLUDE_DIRECTORIES "${_hiredis_include}")
endif()
if(Hiredis_FOUND AND Hiredis_ssl_FOUND AND NOT TARGET Hiredis::ssl)
  if(_hiredis_own_ssl)
    add_library(Hiredis::ssl INTERFACE IMPORTED)
  else()
    add_library(Hiredis::ssl UNKNOWN IMPORTED)
    set_property(TARGET Hiredis::ssl PROPERTY IMPORTED_LOCATION "${HIREDIS_SSL_LIBRARY}")
  endif()
  set_property(TARGET Hiredis::ssl PROPERTY INTERFACE_LINK_LIBRARIES ${_hiredis_own_ssl} Hiredis::hiredis)
endif()

unset(_hiredis_directory)
unset(_hiredis_file)
unset(_hiredis_include)
unset(_hiredis_is_imported)
unset(_hiredis_own)
unset(_hiredis_own_ssl)
unset(_hiredis_where)
unset(_hiredis_lib_suffixes)
unset(_hiredis_part)
unset(_hiredis_line)
unset(_hiredis_number)
