# Runs the contract tests behind proxies, without Pub/Sub channels, and with few tickets. See ../../contract/deployment.hpp.
add_custom_target(contract_in_deployments ALL)
add_dependencies(contract_in_deployments contract_test)

# Runs the contract tests except WITHOUT in one deployment. To save time, only the given PRIMITIVES are tested.
function(run_contract_in deployment)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "PRIMITIVES;WITHOUT")
  list(TRANSFORM arg_PRIMITIVES PREPEND "*/")
  list(JOIN arg_PRIMITIVES ":" chosen)
  # These tests connect as their own ACL users.
  list(APPEND arg_WITHOUT "Permissions*")
  # These tests start their own servers.
  list(APPEND arg_WITHOUT "Switchover.*")
  # These tests are slow. Besides, twemproxy rejects very long keys, and the second test concerns only client threads.
  list(APPEND arg_WITHOUT "LongNames.*" "*.GuardsMayBeDestroyedWhileTheirLeasesEnd/*")
  list(JOIN arg_WITHOUT ":" excluded)
  tranca_run_in_shards(
    contract_in_${deployment} contract_test
    SHARDS 5
    FILTER "${chosen}-${excluded}"
    ENVIRONMENT TRANCA_TEST_DEPLOYMENT=${deployment} TRANCA_TEST_ALL_PRIMITIVES=1)
endfunction()

# These tests stall a sleeping waiter, but a polling waiter does not sleep for long enough.
set(needs_notifications "GrayFailure.StalledWaiter*")
run_contract_in(no_channels PRIMITIVES mutex semaphore multi_mutex shared_mutex quorum WITHOUT ${needs_notifications})

run_contract_in(one_ticket PRIMITIVES semaphore numbered_semaphore shared_mutex shared_side)

run_contract_in(haproxy PRIMITIVES mutex semaphore shared_mutex)

run_contract_in(
  twemproxy
  PRIMITIVES mutex semaphore numbered_semaphore multi_mutex shared_mutex shared_side quorum
  WITHOUT ${needs_notifications}
          # twemproxy has no SELECT.
          "Release.SelectsTheDatabaseAfterEveryReconnect/*"
          # twemproxy closes the first connection when the client probes for XADD, which results in a different error.
          "UnknownOutcome.TimeoutOfThePermissionCheckIsNotInDoubt/*mutex"
          "UnknownOutcome.TimeoutOfThePermissionCheckIsNotInDoubt/quorum"
          # All clients share twemproxy's single connection to the server.
          "ServerState.WaitSurvivesMaxclients/*"
          "ManyThreads.ExcludeEachOtherWhileConnectionsAreKilled/*"
          # twemproxy replies even if the server is dead, so an acquire without a deadline keeps waiting.
          "ServerCrash.IsAnErrorThatNamesTheServer/*"
          "Lockable.ThrowsWithoutAServerAndStaysUsable/*"
          "With.NeverRunsTheBodyWithoutTheLock/*"
          # These tests monitor or block one server, and need all their keys to be on it.
          "Guard.AssignmentReleasesThePreviousLockExactlyOnce/*"
          "ExtendingTtl.CountsTheLeaseFromTheRequestThatSucceeded/multi_mutex")
