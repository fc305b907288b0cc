# One libFuzzer executable per fuzz target. They require TRANCA_BUILD_FUZZ, which the `fuzz` preset enables, and
# tests/managed/fuzz/run builds and runs them.

if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  message(FATAL_ERROR "TRANCA_BUILD_FUZZ requires clang, because the targets use libFuzzer")
endif()

# Instrument the library too, so that its coverage guides the fuzzer.
target_compile_options(tranca_managed PRIVATE -fsanitize=fuzzer-no-link)

add_custom_target(fuzzers)
foreach(target endpoint key reply reply_stream lock_reply notification)
  add_executable(fuzz_${target} ${target}.cpp)
  target_link_libraries(fuzz_${target} PRIVATE tranca::managed Hiredis::hiredis)
  target_include_directories(fuzz_${target} PRIVATE "${CMAKE_CURRENT_SOURCE_DIR}")
  target_compile_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
  target_link_options(fuzz_${target} PRIVATE -fsanitize=fuzzer)
  tranca_warnings(fuzz_${target})
  add_dependencies(fuzzers fuzz_${target})
endforeach()
