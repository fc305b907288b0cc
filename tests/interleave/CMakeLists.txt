# Every order of the steps of a few clients, against a real server.
tranca_add_test(
  interleave_test
  diagram.cpp
  explorer_test.cpp
  gate.cpp
  ladder_test.cpp
  lease_test.cpp
  multi_mutex_test.cpp
  mutex_test.cpp
  scheduler.cpp
  search.cpp
  semaphore_test.cpp
  shared_mutex_test.cpp
  stepped_thread.cpp
  worker.cpp
  LABELS interleave
  TIMEOUT 900
  SHARDS 4)
target_link_libraries(interleave_test PRIVATE ${CMAKE_DL_LIBS})
# They compute all the time: tests that wait run beside each other, not beside these.
set_tests_properties(interleave_test_0 interleave_test_1 interleave_test_2 interleave_test_3 PROPERTIES PROCESSORS 4)
