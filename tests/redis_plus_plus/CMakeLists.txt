# The adapter for redis-plus-plus, against the real library. The contract suite runs on it too.
if(TARGET tranca_redis_plus_plus)
  tranca_add_tests(redis_plus_plus_test *.cpp ../library/contract/*_test.cpp HEADER_ONLY SHARDS 6 REAL_TIME)
  target_link_libraries(redis_plus_plus_test PRIVATE tranca_redis_plus_plus)
  tranca_use_test_plugin(redis_plus_plus_test)
else()
  tranca_add_skipped(redis_plus_plus_test "an installation of redis-plus-plus in CMAKE_PREFIX_PATH")
endif()
