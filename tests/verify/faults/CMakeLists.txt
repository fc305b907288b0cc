# Processes under faults, their history, and the checkers that read it.
find_package(CLI11 REQUIRED)
find_package(fmt REQUIRED)
find_package(nlohmann_json REQUIRED)

add_library(tranca_faults_checker STATIC checker.cpp evidence.cpp fenced_register.cpp history.cpp liveness.cpp
                                         observer.cpp promises.cpp search.cpp)
target_link_libraries(tranca_faults_checker PUBLIC tranca_test_support nlohmann_json::nlohmann_json)

tranca_add_tests(faults_checker_test checker_test.cpp)
target_link_libraries(faults_checker_test PRIVATE tranca_faults_checker)

add_library(tranca_faults_client STATIC sickness.cpp worker.cpp workload.cpp)
target_link_libraries(tranca_faults_client PUBLIC tranca::tranca tranca_faults_checker)

# The client process, and the runner that starts servers and clients and injects the faults.
add_executable(tranca_faults_worker worker_main.cpp)
add_executable(tranca_faults arena.cpp cells.cpp controls.cpp nemesis.cpp programme.cpp)
target_link_libraries(tranca_faults PRIVATE CLI11::CLI11 fmt::fmt)
add_dependencies(tranca_faults tranca_faults_worker)

foreach(target tranca_faults_checker tranca_faults_client tranca_faults_worker tranca_faults)
  tranca_warnings(${target})
  tranca_test_flags(${target})
  tranca_sanitize(${target})
endforeach()
# Without optimisation, writing and reading the histories takes a third of the processor time of a run.
target_compile_options(tranca_faults_checker PRIVATE -O1)
foreach(target tranca_faults_worker tranca_faults)
  target_link_libraries(${target} PRIVATE tranca_faults_client)
endforeach()

# Each cell once. tests/run --faults MINUTES goes on for longer. Never beside another test, since it measures time.
tranca_add_check(faults_programme tranca_faults --keep "${PROJECT_BINARY_DIR}/fault-histories")
set_tests_properties(faults_programme PROPERTIES RUN_SERIAL ON)
