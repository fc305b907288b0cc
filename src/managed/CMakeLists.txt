# Compiles the managed locks from the .ipp files that include/tranca/managed/src.hpp lists.

set(include "${PROJECT_SOURCE_DIR}/include/tranca/managed")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${include}/src.hpp")
file(STRINGS "${include}/src.hpp" sources REGEX "^#include <tranca/managed/detail/")
list(TRANSFORM sources REPLACE "^#include <tranca/managed/(.*)>$" "${include}/\\1")
set_source_files_properties(${sources} PROPERTIES LANGUAGE CXX)

tranca_add_library(tranca_managed ${sources})
set_target_properties(tranca_managed PROPERTIES OUTPUT_NAME tranca-managed)
# A program that calls nothing of the core itself does not load it, so a shared library has to find it on its own.
if(APPLE)
  set_property(TARGET tranca_managed APPEND PROPERTY INSTALL_RPATH @loader_path)
else()
  set_property(TARGET tranca_managed APPEND PROPERTY INSTALL_RPATH $ORIGIN)
endif()
target_compile_features(tranca_managed PUBLIC cxx_std_20)
tranca_system_flags(tranca_managed)

target_link_libraries(
  tranca_managed
  PUBLIC tranca::tranca
  PRIVATE fmt::fmt ${CMAKE_DL_LIBS})
if(TRANCA_HAS_TLS)
  target_link_libraries(tranca_managed PRIVATE OpenSSL::SSL OpenSSL::Crypto)
  target_compile_definitions(tranca_managed PRIVATE TRANCA_WITH_TLS=1)
endif()

# Parsing headers dominates the build, so a unity build takes a third of the time and also allows more inlining.
# The macros of OpenSSL stay in their own source, and so do the scripts, so that changing one rebuilds quickly.
set_target_properties(tranca_managed PROPERTIES UNITY_BUILD ${TRANCA_UNITY} UNITY_BUILD_BATCH_SIZE 0)
set_source_files_properties("${include}/detail/net/tls.ipp" "${include}/detail/protocol/scripts.ipp"
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

if(PROJECT_IS_TOP_LEVEL AND NOT MSVC)
  # OpenSSL's macros are full of C casts.
  set_source_files_properties("${include}/detail/net/tls.ipp" PROPERTIES COMPILE_OPTIONS -Wno-old-style-cast)
endif()
