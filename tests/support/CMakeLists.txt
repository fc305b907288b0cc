# Servers, proxies and child processes for tests. The compiled part does not use the library, and its headers are valid C++17.
include(launcher.cmake)

add_library(
  tranca_test_support STATIC
  child_process.cpp
  cluster_set.cpp
  documented_acl.cpp
  faults.cpp
  holders.cpp
  raw_client.cpp
  redis_server.cpp
  resp.cpp
  sentinel_set.cpp
  tcp_proxy.cpp
  test_main.cpp)
target_compile_features(tranca_test_support PRIVATE cxx_std_20)
target_compile_options(tranca_test_support PUBLIC ${TRANCA_SYSTEM_CFLAGS}) # for std::jthread in libc++
target_compile_definitions(tranca_test_support PRIVATE "TRANCA_DOCS_DIRECTORY=\"${PROJECT_SOURCE_DIR}/docs\"")
target_link_libraries(tranca_test_support PUBLIC tranca_launcher GTest::gmock GTest::gtest Hiredis::hiredis Threads::Threads)
set_target_properties(tranca_test_support PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
# main() is linked only into programs that have none.
set_source_files_properties(test_main.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
tranca_test_flags(tranca_test_support)
tranca_warnings(tranca_test_support)
tranca_sanitize(tranca_test_support)

if(TRANCA_VIRTUAL_TIME)
  add_subdirectory(virtual_time)
endif()
