# Platform-specific and compiler-specific settings.

if(TRANCA_BUILD_TOOL AND NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
  message(STATUS "tranca: the CLI is not built, because it needs Linux")
  set(TRANCA_BUILD_TOOL OFF)
endif()
if(TRANCA_BUILD_BENCH AND WIN32)
  message(STATUS "tranca: the benchmarks are not built, because they need POSIX")
  set(TRANCA_BUILD_BENCH OFF)
endif()

# libc++ 18 and 19, as in Xcode 16, have std::stop_token only with a flag.
function(tranca_check_stop_token)
  include(CheckCXXSourceCompiles)
  set(CMAKE_CXX_STANDARD 20)
  set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
  check_cxx_source_compiles("#include <stop_token>\nextern std::stop_token token;" TRANCA_HAS_STOP_TOKEN)
endfunction()

set(TRANCA_SYSTEM_CFLAGS "")
if((TRANCA_BUILD_MANAGED OR TRANCA_BUILD_TESTS) AND CMAKE_CXX_COMPILER_ID MATCHES "Clang" AND NOT MSVC)
  tranca_check_stop_token()
  if(NOT TRANCA_HAS_STOP_TOKEN)
    set(TRANCA_SYSTEM_CFLAGS -fexperimental-library)
  endif()
endif()

set(TRANCA_SYSTEM_LIBRARIES "")
if(WIN32)
  set(TRANCA_SYSTEM_LIBRARIES bcrypt ws2_32)
endif()

function(tranca_system_flags target)
  target_compile_options(${target} PUBLIC "$<$<COMPILE_LANGUAGE:CXX>:${TRANCA_SYSTEM_CFLAGS}>")
  target_link_libraries(${target} PRIVATE ${TRANCA_SYSTEM_LIBRARIES})
  if(TRANCA_PLAIN_POSIX)
    # The tests include headers of detail/, whose classes depend on it.
    target_compile_definitions(${target} PUBLIC TRANCA_PLAIN_POSIX)
  endif()
  if(WIN32)
    target_compile_definitions(${target} PRIVATE NOMINMAX WIN32_LEAN_AND_MEAN)
  endif()
  # The unity build has more sections than a default Windows object file allows.
  if(MSVC)
    target_compile_options(${target} PRIVATE /bigobj)
  elseif(MINGW AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE -Wa,-mbig-obj)
  endif()
endfunction()
