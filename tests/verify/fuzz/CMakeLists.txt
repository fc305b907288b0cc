# One libFuzzer executable per fuzz target. They require TRANCA_BUILD_FUZZ, which the `fuzz` preset enables, and
# tests/verify/fuzz/run builds and runs them.

if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  message(FATAL_ERROR "TRANCA_BUILD_FUZZ requires clang, because the targets use libFuzzer")
endif()

# The header-only form is instrumented together with the target, so that the library's coverage guides the fuzzer.
foreach(target url error_reply)
  add_executable(fuzz_${target} ${target}.cpp)
  target_link_libraries(fuzz_${target} PRIVATE tranca::header_only)
  target_compile_features(fuzz_${target} PRIVATE cxx_std_20)
  target_compile_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
  target_link_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
  tranca_warnings(fuzz_${target})
  tranca_sanitize(fuzz_${target})
endforeach()
