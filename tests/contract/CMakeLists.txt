# What every primitive promises. models.hpp says what the primitives are.
add_library(contract_models STATIC contract.cpp models.cpp place.cpp)
tranca_test_code(contract_models)

tranca_add_tests(contract_test *_test.cpp SHARDS 11)
target_link_libraries(contract_test PRIVATE contract_models)

# Run by exit_test.cpp: a process that ends while it holds a lock.
add_executable(contract_exit_program exit_program.cpp)
target_link_libraries(contract_exit_program PRIVATE tranca::tranca)
tranca_warnings(contract_exit_program)
add_dependencies(contract_test contract_exit_program)
target_compile_definitions(contract_test PRIVATE TRANCA_EXIT_PROGRAM="$<TARGET_FILE:contract_exit_program>")
