# Platform-specific and compiler-specific settings.

if(TRANCA_BUILD_BENCH AND WIN32)
  message(STATUS "tranca: the benchmarks are not built, because they need POSIX")
  set(TRANCA_BUILD_BENCH OFF)
endif()

# libc++ 18 and 19, as in Xcode 16, have std::stop_token only with a flag. The tests and benchmarks use it.
function(tranca_check_stop_token)
  include(CheckCXXSourceCompiles)
  set(CMAKE_CXX_STANDARD 20)
  set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
  check_cxx_source_compiles("#include <stop_token>\nextern std::stop_token token;" TRANCA_HAS_STOP_TOKEN)
endfunction()

set(TRANCA_SYSTEM_CFLAGS "")
if((TRANCA_BUILD_BENCH OR TRANCA_BUILD_TESTS) AND CMAKE_CXX_COMPILER_ID MATCHES "Clang" AND NOT MSVC)
  tranca_check_stop_token()
  if(NOT TRANCA_HAS_STOP_TOKEN)
    set(TRANCA_SYSTEM_CFLAGS -fexperimental-library)
  endif()
endif()

set(TRANCA_SYSTEM_LIBRARIES "")
if(WIN32)
  set(TRANCA_SYSTEM_LIBRARIES bcrypt ws2_32)
endif()
