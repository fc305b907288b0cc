# The decisions, without a server.
tranca_add_test(core_test acquisition_test.cpp failure_test.cpp lease_times_test.cpp LABELS unit)
