# The semaphore, beyond what the contract asks of every primitive.
tranca_add_test(semaphore_test permits_test.cpp LABELS integration threaded TIMEOUT 300)
