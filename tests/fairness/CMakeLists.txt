# The queue on the server, for every primitive: its order, its notices and its keys.
tranca_add_test(
  fairness_test
  keys_test.cpp
  notices_test.cpp
  order_test.cpp
  LABELS integration threaded
  SHARDS 4
  TIMEOUT 300)
