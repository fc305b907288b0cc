# TRANCA_SANITIZE: instruments the library and, through it, whatever links to it in this build. Never installed.
if(TRANCA_SANITIZE STREQUAL "")
  set(tranca_sanitizers "")
elseif(TRANCA_SANITIZE STREQUAL "address")
  set(tranca_sanitizers address,undefined)
elseif(TRANCA_SANITIZE STREQUAL "thread")
  set(tranca_sanitizers thread)
else()
  message(FATAL_ERROR "TRANCA_SANITIZE is \"${TRANCA_SANITIZE}\"; it may be empty, address or thread")
endif()

if(tranca_sanitizers AND MSVC)
  message(FATAL_ERROR "TRANCA_SANITIZE needs GCC or clang")
endif()

function(tranca_sanitize target)
  if(tranca_sanitizers)
    set(flags -fsanitize=${tranca_sanitizers} -fno-sanitize-recover=all -fno-omit-frame-pointer)
    if(TRANCA_SANITIZE STREQUAL "address")
      # It opens a pipe to look at a type for the first time, and fails where a test leaves no descriptor.
      list(APPEND flags -fno-sanitize=vptr)
      if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
        # clang 14 cannot instrument calls of coroutines (LLVM issue 49689).
        list(APPEND flags -fno-sanitize=function)
      endif()
    endif()
    target_compile_options(${target} PUBLIC "$<BUILD_INTERFACE:${flags}>")
    target_link_options(${target} PUBLIC "$<BUILD_INTERFACE:-fsanitize=${tranca_sanitizers}>")
  endif()
endfunction()

# For sources with Asio's coroutines. Asio 1.22 does not know that clang has them.
function(tranca_asio_sources)
  if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    set_source_files_properties(${ARGN} PROPERTIES COMPILE_DEFINITIONS ASIO_HAS_CO_AWAIT=1)
  elseif(TRANCA_SANITIZE STREQUAL "thread")
    # GCC warns that the sanitizer ignores the fences in Asio's headers.
    set_source_files_properties(${ARGN} PROPERTIES COMPILE_OPTIONS -Wno-tsan)
  endif()
endfunction()
