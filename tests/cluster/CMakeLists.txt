# A client of a Redis Cluster, with a real one of six nodes.
tranca_add_test(
  cluster_test
  $<TARGET_OBJECTS:contract_models>
  migration_test.cpp
  primitives_test.cpp
  routing_test.cpp
  LABELS integration threaded
  TIMEOUT 300
  SHARDS 2)

tranca_add_test(
  cluster_failover_test
  failover_test.cpp
  LABELS integration
  TIMEOUT 300
  SHARDS 2)

tranca_add_test(cluster_tls_test tls_test.cpp LABELS integration wire)
