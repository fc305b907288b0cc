# Tests that search for bugs automatically. The mutants have their own `run` script.
tranca_add_test_directories(interleave faults)
