# Defaults for a top-level build. They do not apply when tranca is a subproject.

get_property(tranca_multi_config GLOBAL PROPERTY GENERATOR_IS_MULTI_CONFIG)
if(NOT tranca_multi_config AND NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "Build type" FORCE)
endif()

if(NOT DEFINED CMAKE_CXX_COMPILER_LAUNCHER)
  find_program(TRANCA_CCACHE ccache)
  mark_as_advanced(TRANCA_CCACHE)
  if(TRANCA_CCACHE)
    # ccache fails every compilation if it cannot write to its cache, as for a user without a home directory.
    file(WRITE "${PROJECT_BINARY_DIR}/CMakeFiles/ccache_probe.cpp" "int probe;\n")
    execute_process(
      COMMAND "${CMAKE_COMMAND}" -E env CCACHE_RECACHE=1 "${TRANCA_CCACHE}" "${CMAKE_CXX_COMPILER}" -c ccache_probe.cpp
      WORKING_DIRECTORY "${PROJECT_BINARY_DIR}/CMakeFiles"
      RESULT_VARIABLE tranca_ccache_status
      OUTPUT_QUIET
      ERROR_VARIABLE tranca_ccache_error ERROR_STRIP_TRAILING_WHITESPACE)
    if(NOT tranca_ccache_status EQUAL 0)
      message(STATUS "tranca: building without ccache, because it failed: ${tranca_ccache_error}")
      set(TRANCA_CCACHE "") # This hides the cache entry, so that the next configuration tries again.
    endif()
  endif()
  if(TRANCA_CCACHE)
    # ccache needs this sloppiness to cache sources that use precompiled headers. Without depend mode, it would reuse a
    # precompiled header after a comment or an unused macro has changed, and GCC would then ignore #pragma once.
    set(CMAKE_CXX_COMPILER_LAUNCHER "${CMAKE_COMMAND}" -E env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1
                                    "${TRANCA_CCACHE}")
  endif()
endif()

# cmake/scripts/build sets this, so that it uses the libraries that bootstrap has checked. CMake would otherwise prefer
# those of a conda environment in PATH, whose libstdc++ can be too old for the compiler. The variable is set here rather
# than on the command line, because the compiler and the build tools still have to be found in PATH.
if(TRANCA_IGNORE_LIBRARIES_IN_PATH)
  set(CMAKE_FIND_USE_SYSTEM_ENVIRONMENT_PATH OFF)
endif()

set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_CXX_EXTENSIONS OFF)
