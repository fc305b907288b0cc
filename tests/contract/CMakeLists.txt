# One suite, run over every primitive: models.hpp says what they are.
add_library(contract_models OBJECT models.cpp)
target_link_libraries(contract_models PRIVATE tranca::tranca tranca_test_support fmt::fmt)
tranca_warnings(contract_models)
tranca_test_flags(contract_models)
target_precompile_headers(contract_models REUSE_FROM tranca_test_headers)

tranca_add_test(
  contract_test
  $<TARGET_OBJECTS:contract_models>
  concept_test.cpp
  exclusion_test.cpp
  exit_test.cpp
  extending_test.cpp
  guard_test.cpp
  lockable_test.cpp
  names_test.cpp
  refusal_test.cpp
  release_test.cpp
  rights_test.cpp
  waiting_test.cpp
  with_test.cpp
  LABELS contract
  SHARDS 8
  TIMEOUT 300)

# Run by exit_test.cpp: a process that ends while it holds a lock.
add_executable(contract_exit_program exit_program.cpp)
target_link_libraries(contract_exit_program PRIVATE tranca::tranca)
tranca_warnings(contract_exit_program)
add_dependencies(contract_test contract_exit_program)
target_compile_definitions(contract_test PRIVATE TRANCA_EXIT_PROGRAM="$<TARGET_FILE:contract_exit_program>")

# What goes wrong outside: the server and the connection to it.
tranca_add_test(
  contract_faults_test
  $<TARGET_OBJECTS:contract_models>
  server_states_test.cpp
  unknown_outcome_test.cpp
  LABELS contract wire
  SHARDS 12
  TIMEOUT 300)

tranca_add_test(
  contract_threads_test
  $<TARGET_OBJECTS:contract_models>
  fork_test.cpp
  loss_test.cpp
  stopping_test.cpp
  threads_test.cpp
  LABELS contract threaded
  SHARDS 8
  TIMEOUT 300)
