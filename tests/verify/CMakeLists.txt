# Searches for faults that nobody has thought of. fuzz, models and mutants have scripts of their own, named run.
tranca_add_test_directories(interleave faults)
