# The tests of the managed locks and the CLI.

# Precompiles the headers that all of them include.
add_library(tranca_test_headers OBJECT support/headers.cpp)
target_link_libraries(tranca_test_headers PRIVATE tranca::managed fmt::fmt tranca_test_support)
tranca_warnings(tranca_test_headers)
tranca_test_flags(tranca_test_headers)
target_precompile_headers(tranca_test_headers PRIVATE <gmock/gmock.h> <tranca/managed.hpp> <managed/support/internals.hpp>)

tranca_add_test_directories(unit contract features net)
if(TRANCA_EXTENDED_TESTS)
  tranca_add_test_directories(system timing)
endif()
