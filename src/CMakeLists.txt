# The two forms of the library. A program uses one of them throughout.

add_library(tranca_header_only INTERFACE)
add_library(tranca::header_only ALIAS tranca_header_only)
set_target_properties(tranca_header_only PROPERTIES EXPORT_NAME header_only)
target_compile_features(tranca_header_only INTERFACE cxx_std_17)
target_link_libraries(tranca_header_only INTERFACE Hiredis::hiredis Threads::Threads ${TRANCA_SYSTEM_LIBRARIES})
target_link_libraries(tranca_header_only INTERFACE ${CMAKE_DL_LIBS}) # Before glibc 2.34, dladdr() is in libdl.
tranca_include_directory(tranca_header_only)
# If the parent project has its own fmt, tranca/fmt.hpp must find that one rather than the system's.
if(TARGET fmt::fmt)
  target_link_libraries(tranca_header_only INTERFACE $<BUILD_INTERFACE:fmt::fmt>)
endif()
if(TRANCA_HAS_TLS)
  target_link_libraries(tranca_header_only INTERFACE Hiredis::ssl OpenSSL::SSL OpenSSL::Crypto)
  target_compile_definitions(tranca_header_only INTERFACE TRANCA_WITH_TLS=1)
endif()

add_library(tranca tranca.cpp)
add_library(tranca::tranca ALIAS tranca)
target_link_libraries(tranca PUBLIC tranca::header_only)
target_compile_definitions(tranca PUBLIC TRANCA_COMPILED_LIB)
# Even a static library is position-independent, so that it can be linked into a shared object, such as a plugin.
set_target_properties(
  tranca
  PROPERTIES VERSION ${PROJECT_VERSION}
             SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}
             POSITION_INDEPENDENT_CODE ON
             CXX_VISIBILITY_PRESET hidden
             VISIBILITY_INLINES_HIDDEN ON
             WINDOWS_EXPORT_ALL_SYMBOLS ON)
if(BUILD_SHARED_LIBS)
  # The algorithms in the headers call the functions in detail/, so those have to be exported too.
  set_target_properties(tranca PROPERTIES CXX_VISIBILITY_PRESET default)
endif()
if(NOT PROJECT_IS_TOP_LEVEL AND NOT TRANCA_INSTALL)
  set_target_properties(tranca PROPERTIES EXCLUDE_FROM_ALL ON)
endif()
# Lets GCC inline the exported functions within the library.
target_compile_options(tranca PRIVATE $<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)
tranca_warnings(tranca)
tranca_sanitize(tranca)
