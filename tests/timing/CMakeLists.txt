# What depends on narrow bounds of real time. No other test runs beside these.
tranca_add_tests(timing_test *_test.cpp REAL_TIME PROPERTIES RUN_SERIAL ON)
