# Features that only the mutex has, and lease renewal.
tranca_add_test(
  mutex_test
  elector_test.cpp
  fence_test.cpp
  lock_state_test.cpp
  loss_test.cpp
  lost_reply_test.cpp
  testing_test.cpp
  waiting_test.cpp
  LABELS integration
  TIMEOUT 300
  SHARDS 2)

# Worth a look by the thread sanitizer.
tranca_add_test(
  mutex_threads_test
  local_queue_test.cpp
  renewal_test.cpp
  waking_test.cpp
  LABELS integration threaded
  TIMEOUT 300
  SHARDS 3)

# By itself: it replaces operator new and pthread_create().
tranca_add_test(mutex_scarcity_test scarcity_test.cpp LABELS integration TIMEOUT 120)
target_link_libraries(mutex_scarcity_test PRIVATE ${CMAKE_DL_LIBS})
