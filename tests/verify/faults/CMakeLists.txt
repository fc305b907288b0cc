# Fault-injection tests: client processes record a history under faults, and checkers search it for violations.
add_library(tranca_faults_checker STATIC checker.cpp evidence.cpp fenced_register.cpp history.cpp liveness.cpp
                                         linearizability.cpp service.cpp)
target_compile_features(tranca_faults_checker PUBLIC cxx_std_20)
target_link_libraries(tranca_faults_checker PUBLIC tranca_test_support)

tranca_add_tests(faults_checker_test checker_test.cpp)
target_link_libraries(faults_checker_test PRIVATE tranca_faults_checker)

add_library(tranca_faults_client STATIC worker.cpp workload.cpp)
target_link_libraries(tranca_faults_client PUBLIC tranca::tranca tranca_faults_checker)

# The client process, and the runner that starts servers and clients and injects the faults.
add_executable(tranca_faults_worker worker_main.cpp)
add_executable(tranca_faults environment.cpp scenarios.cpp controls.cpp maintenance.cpp nemesis.cpp runner.cpp)
target_link_libraries(tranca_faults PRIVATE fmt::fmt)
target_compile_definitions(tranca_faults PRIVATE "TRANCA_DOCS_DIRECTORY=\"${PROJECT_SOURCE_DIR}/docs\"")
add_dependencies(tranca_faults tranca_faults_worker)

foreach(target tranca_faults_checker tranca_faults_client tranca_faults_worker tranca_faults)
  tranca_warnings(${target})
  tranca_test_flags(${target})
  tranca_sanitize(${target})
endforeach()
# Without optimization, writing and reading the histories takes a third of the CPU time of a run.
target_compile_options(tranca_faults_checker PRIVATE -O1)
foreach(target tranca_faults_worker tranca_faults)
  target_link_libraries(${target} PRIVATE tranca_faults_client)
endforeach()

# Runs every scenario once. The checkers measure real time, so no other test may run in parallel.
set(histories "${PROJECT_BINARY_DIR}/fault-histories")
tranca_add_check(fault_injection tranca_faults --keep "${histories}" --only "(?!maintenance_).*")
tranca_add_check(maintenance tranca_faults --keep "${histories}" --only "maintenance_.*" --jobs 2)
set_tests_properties(fault_injection maintenance PROPERTIES RUN_SERIAL ON)

tranca_add_tests(marketplace_test marketplace_test.cpp)
tranca_add_tests(transfers_test transfers_test.cpp)
tranca_add_tests(orphans_test orphans_test.cpp SHARDS 2)
