# These tests depend on tight real-time bounds, so no other test runs in parallel with them.
tranca_add_tests(timing_test *_test.cpp REAL_TIME PROPERTIES RUN_SERIAL ON)
