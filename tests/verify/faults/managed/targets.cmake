# Adds the managed locks to the targets of ../CMakeLists.txt, to which the paths are relative.
target_sources(tranca_faults_client PRIVATE managed/gray_failure.cpp managed/workload.cpp)
# In one translation unit, the names of the two parts would clash.
set_source_files_properties(workload.cpp worker.cpp managed/scenarios.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(tranca_faults_client PUBLIC tranca::managed)
target_compile_definitions(tranca_faults_client PUBLIC TRANCA_TEST_MANAGED)
target_sources(tranca_faults PRIVATE managed/scenarios.cpp)

tranca_add_tests(managed_marketplace_test managed/marketplace_test.cpp)

# The availability scenarios interpose getaddrinfo(), which ThreadSanitizer also intercepts.
if(NOT TRANCA_SANITIZE STREQUAL "thread")
  tranca_add_tests(availability_test managed/availability.cpp managed/availability_test.cpp SHARDS 2)
  target_link_libraries(availability_test PRIVATE ${CMAKE_DL_LIBS})
endif()
