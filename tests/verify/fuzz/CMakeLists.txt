# Fuzz targets, one binary each: libFuzzer feeds bytes, the sanitizers and the targets' own rules watch. Only with
# TRANCA_BUILD_FUZZ (the preset `fuzz`); tests/verify/fuzz/run builds and runs them.

if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  message(FATAL_ERROR "TRANCA_BUILD_FUZZ needs clang, whose libFuzzer the targets are linked to")
endif()

# The library tells the fuzzer which of its branches were taken.
target_compile_options(tranca PRIVATE -fsanitize=fuzzer-no-link)

add_custom_target(fuzzers)
foreach(target endpoint key reply reply_stream lock_reply notice)
  add_executable(fuzz_${target} ${target}.cpp)
  target_link_libraries(fuzz_${target} PRIVATE tranca::tranca Hiredis::hiredis)
  target_include_directories(fuzz_${target} PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
  target_compile_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
  target_link_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
  tranca_warnings(fuzz_${target})
  add_dependencies(fuzzers fuzz_${target})
endforeach()
