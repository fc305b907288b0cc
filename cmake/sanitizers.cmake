# TRANCA_SANITIZE instruments the library and everything that links to it in this build. The flags are not installed.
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
      # The vptr check opens a pipe when it first sees a type, so it fails in tests that exhaust the file descriptors.
      list(APPEND flags -fno-sanitize=vptr)
      # clang 14 cannot compile a coroutine, as in the gateway example, with the check of function types.
      list(APPEND flags $<$<AND:$<CXX_COMPILER_ID:Clang>,$<BOOL:$<TARGET_PROPERTY:TRANCA_HAS_COROUTINES>>>:-fno-sanitize=function>)
    endif()
    target_compile_options(${target} PUBLIC "$<BUILD_INTERFACE:${flags}>")
    target_link_options(${target} PUBLIC "$<BUILD_INTERFACE:-fsanitize=${tranca_sanitizers}>")
  endif()
endfunction()
