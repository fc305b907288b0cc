# The lock over several masters, beyond what the contract asks of every primitive.
tranca_add_test(
  quorum_test
  decision_test.cpp
  faults_test.cpp
  holder_test.cpp
  waiting_test.cpp
  LABELS integration threaded
  SHARDS 4
  TIMEOUT 300)
