# A parent project may turn any warning of any compiler into an error. As a subproject, tranca therefore provides
# system headers and compiles its own sources without warnings.

function(tranca_include_directory target)
  set(kind SYSTEM)
  if(PROJECT_IS_TOP_LEVEL)
    set(kind "")
  endif()
  target_include_directories(${target} ${kind} INTERFACE "$<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>")
endfunction()

function(tranca_warnings target)
  if(NOT PROJECT_IS_TOP_LEVEL)
    target_compile_options(${target} PRIVATE -w)
  endif()
  if(NOT PROJECT_IS_TOP_LEVEL OR MSVC)
    return()
  endif()
  if(TRANCA_WARNINGS_AS_ERRORS)
    target_compile_options(${target} PRIVATE -Werror)
  endif()
  target_compile_options(
    ${target}
    PRIVATE -Wall
            -Wextra
            -Wpedantic
            -Wconversion
            -Wsign-conversion
            -Wshadow
            -Wcast-align
            -Wcast-qual
            -Wnon-virtual-dtor
            -Wold-style-cast
            -Woverloaded-virtual
            -Wunused
            -Wdouble-promotion
            -Wformat=2
            -Wimplicit-fallthrough
            $<$<CXX_COMPILER_ID:GNU>:-Wduplicated-branches
            -Wduplicated-cond
            -Wextra-semi
            -Wsuggest-override>)
  # With a sanitizer, GCC 12 reports false positives in the standard library (GCC bug 105562).
  if(TRANCA_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(${target} PRIVATE -Wno-maybe-uninitialized)
  endif()
endfunction()
