# Tests that search for bugs automatically. The fuzz, models and mutants directories each have their own `run` script.
tranca_add_test_directories(interleave faults)
