# Tests connections, TLS, credentials and the transport against real and fake servers.
tranca_add_tests(net_test *_test.cpp SHARDS 5)
if(Hiredis_VERSION VERSION_GREATER_EQUAL 1.0)
  target_compile_definitions(net_test PRIVATE TRANCA_TEST_RESP3=1)
endif()
