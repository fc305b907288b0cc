# Tests of the guarantees that all managed primitives share. primitives.cpp lists the primitives under test.
add_library(contract_fixtures STATIC contract.cpp primitives.cpp deployment.cpp)
tranca_test_code(contract_fixtures)

tranca_add_tests(contract_test *_test.cpp SHARDS 11)
target_link_libraries(contract_test PRIVATE contract_fixtures)

# exit_test.cpp runs this program, which exits while it holds a lock.
add_executable(contract_exit_program exit_program.cpp)
target_link_libraries(contract_exit_program PRIVATE tranca::managed)
tranca_warnings(contract_exit_program)
add_dependencies(contract_test contract_exit_program)
target_compile_definitions(contract_test PRIVATE TRANCA_EXIT_PROGRAM="$<TARGET_FILE:contract_exit_program>")
