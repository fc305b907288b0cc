# Every order of the steps of a few clients, against a real server. These compute all the time, so few tests run beside them.
tranca_add_tests(interleave_test *.cpp SHARDS 4 PROPERTIES PROCESSORS 15 TIMEOUT 900)
target_link_libraries(interleave_test PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(interleave_test PROPERTIES UNITY_BUILD_BATCH_SIZE 12)
