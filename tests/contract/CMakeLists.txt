# One suite, run over every primitive: models.hpp says what they are.
add_library(contract_models OBJECT models.cpp place.cpp)
target_link_libraries(contract_models PRIVATE tranca::tranca tranca_test_support fmt::fmt)
tranca_warnings(contract_models)
tranca_test_flags(contract_models)
target_precompile_headers(contract_models REUSE_FROM tranca_test_headers)

tranca_add_test(
  contract_test
  $<TARGET_OBJECTS:contract_models>
  concept_test.cpp
  exclusion_test.cpp
  exit_test.cpp
  extending_test.cpp
  guard_test.cpp
  lockable_test.cpp
  names_test.cpp
  refusal_test.cpp
  release_test.cpp
  rights_test.cpp
  waiting_test.cpp
  with_test.cpp
  LABELS contract
  SHARDS 8
  TIMEOUT 300)

# Run by exit_test.cpp: a process that ends while it holds a lock.
add_executable(contract_exit_program exit_program.cpp)
target_link_libraries(contract_exit_program PRIVATE tranca::tranca)
tranca_warnings(contract_exit_program)
add_dependencies(contract_test contract_exit_program)
target_compile_definitions(contract_test PRIVATE TRANCA_EXIT_PROGRAM="$<TARGET_FILE:contract_exit_program>")

# What goes wrong outside: the server and the connection to it.
tranca_add_test(
  contract_faults_test
  $<TARGET_OBJECTS:contract_models>
  server_states_test.cpp
  unknown_outcome_test.cpp
  LABELS contract wire
  SHARDS 12
  TIMEOUT 300)

tranca_add_test(
  contract_threads_test
  $<TARGET_OBJECTS:contract_models>
  fork_test.cpp
  loss_test.cpp
  stopping_test.cpp
  threads_test.cpp
  LABELS contract threaded
  SHARDS 8
  TIMEOUT 300)

# The same programs in other places; see place.hpp. For the sake of time, only over some of the models.
function(run_contract_in place)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "MODELS;WITHOUT")
  list(TRANSFORM arg_MODELS PREPEND "*/")
  list(JOIN arg_MODELS ":" chosen)
  # These connect with accounts of their own.
  list(APPEND arg_WITHOUT "Rights.*")
  # It has servers of its own.
  list(APPEND arg_WITHOUT "*.HolderFollowsASwitchover/*")
  # These take long. twemproxy refuses such long keys; the other test concerns only the client's threads.
  list(APPEND arg_WITHOUT "LongNames.*" "*.GuardsMayBeDestroyedWhileTheirLeasesEnd/*")
  list(JOIN arg_WITHOUT ":" left_out)
  foreach(program contract_test contract_faults_test contract_threads_test)
    add_dependencies(tranca_tests_places ${program})
    foreach(shard RANGE 3)
      set(run ${program}_${place}_${shard})
      set(environment ${TRANCA_TEST_ENVIRONMENT} TRANCA_TEST_PLACE=${place} GTEST_TOTAL_SHARDS=4 GTEST_SHARD_INDEX=${shard}
                      "GTEST_OUTPUT=xml:${PROJECT_BINARY_DIR}/test-results/${run}.xml")
      add_test(NAME ${run} COMMAND ${program} "--gtest_filter=${chosen}-${left_out}")
      set_tests_properties(${run} PROPERTIES LABELS places TIMEOUT 300 SKIP_RETURN_CODE 77 ENVIRONMENT "${environment}")
    endforeach()
  endforeach()
endfunction()

# The ladder always polls, so channels mean nothing to it.
run_contract_in(no_channels MODELS mutex semaphore multi_mutex shared_mutex quorum)

run_contract_in(haproxy MODELS px_lock mutex semaphore shared_mutex)

# The ladder's semaphores need MULTI.
run_contract_in(
  twemproxy
  MODELS mutex semaphore numbered_semaphore multi_mutex shared_mutex shared_side quorum
  WITHOUT # twemproxy has no SELECT.
          "Release.FindsItsDatabaseAgainAfterEveryReconnect/*"
          # It closes a client's first connection, at the test for a plain XADD. The error then says that.
          "UnknownOutcome.TimeoutOfTheRightsCheckIsNotInDoubt/*mutex"
          "UnknownOutcome.TimeoutOfTheRightsCheckIsNotInDoubt/quorum"
          # All clients share its one connection to the server.
          "ServerState.WaitSurvivesMaxclients/*"
          "ManyThreads.ExcludeEachOtherWhileConnectionsAreKilled/*"
          # It replies for a dead server. So the address is right, and an acquire without a deadline waits on.
          "DeathOfTheServer.IsAnErrorThatNamesTheServer/*"
          "Lockable.ThrowsWithoutAServerAndStaysUsable/*"
          "With.NeverRunsTheBodyWithoutTheLock/*"
          # These watch or block one server, and need all their keys there.
          "Guard.ThatIsReplacedReleasesWhatItHeldExactlyOnce/*"
          "ExtendingTtl.CountsTheLeaseFromTheRequestThatSucceeded/multi_mutex")
