# A client that finds its master through Redis Sentinel, with real sentinels.
tranca_add_test(
  sentinel_test
  $<TARGET_OBJECTS:contract_models>
  finding_test.cpp
  switch_test.cpp
  LABELS integration threaded
  TIMEOUT 300)

tranca_add_test(
  sentinel_failover_test
  failover_test.cpp
  partition_test.cpp
  LABELS integration
  TIMEOUT 300
  SHARDS 4)

tranca_add_test(sentinel_tls_test tls_test.cpp LABELS integration wire)
