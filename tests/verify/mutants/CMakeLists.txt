# The programs that `run` builds. It writes selected.cpp, which includes one test file, and mutates a copy of the headers.
foreach(standard 17 20)
  set(target mutant_cxx${standard})
  add_executable(${target} "${PROJECT_BINARY_DIR}/selected.cpp")
  tranca_test_code(${target} HEADER_ONLY)
  set_target_properties(${target} PROPERTIES CXX_STANDARD ${standard} RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}")
  target_include_directories(${target} BEFORE PRIVATE "${PROJECT_BINARY_DIR}/include")
  target_compile_options(${target} PRIVATE -g0 -w) # A mutation may leave a variable unused.
  target_link_libraries(${target} PRIVATE fmt::fmt ${CMAKE_DL_LIBS})
endforeach()
