# Defines tranca_launcher, which starts processes and servers for both the tests and the benchmarks. Unlike the rest of
# this directory, it must build without GoogleTest, and also on macOS and FreeBSD.
include_guard(GLOBAL)

set(launcher_sources process.cpp server_process.cpp socket.cpp)
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
  list(APPEND launcher_sources poll_thread.cpp)
endif()
list(TRANSFORM launcher_sources PREPEND "${CMAKE_CURRENT_LIST_DIR}/")

add_library(tranca_launcher STATIC ${launcher_sources})
target_compile_features(tranca_launcher PRIVATE cxx_std_20)
target_compile_options(tranca_launcher PRIVATE -O0) # None of this code is timed.
target_include_directories(tranca_launcher PUBLIC "${CMAKE_CURRENT_LIST_DIR}/..")
target_link_libraries(tranca_launcher PUBLIC Threads::Threads)
set_target_properties(tranca_launcher PROPERTIES UNITY_BUILD ON)
tranca_warnings(tranca_launcher)
tranca_sanitize(tranca_launcher)
