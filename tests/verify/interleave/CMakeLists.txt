# Every order of the steps of a few clients, against a real server. These compute all the time, so few tests run beside them.
tranca_add_tests(interleave_test *.cpp SHARDS 4 REAL_TIME PROPERTIES PROCESSORS 4)
target_link_libraries(interleave_test PRIVATE ${CMAKE_DL_LIBS})
