# The contract behind proxies, and for an ACL user without channels; see ../../contract/deployment.hpp.
add_custom_target(contract_in_deployments ALL)
add_dependencies(contract_in_deployments contract_test)

# For the sake of time, only over some of the primitives.
function(run_contract_in deployment)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "PRIMITIVES;WITHOUT")
  list(TRANSFORM arg_PRIMITIVES PREPEND "*/")
  list(JOIN arg_PRIMITIVES ":" chosen)
  # These connect with ACL users of their own.
  list(APPEND arg_WITHOUT "Permissions*")
  # It has servers of its own.
  list(APPEND arg_WITHOUT "Switchover.*")
  # These take long. twemproxy rejects such long keys; the other test concerns only the client's threads.
  list(APPEND arg_WITHOUT "LongNames.*" "*.GuardsMayBeDestroyedWhileTheirLeasesEnd/*")
  list(JOIN arg_WITHOUT ":" left_out)
  tranca_run_in_shards(
    contract_in_${deployment} contract_test
    SHARDS 5
    FILTER "${chosen}-${left_out}"
    ENVIRONMENT TRANCA_TEST_DEPLOYMENT=${deployment} TRANCA_TEST_ALL_PRIMITIVES=1)
endfunction()

# A waiter that polls does not sleep long enough to be stalled in its sleep.
set(needs_notifications "GrayFailure.StalledWaiter*")
run_contract_in(no_channels PRIMITIVES mutex semaphore multi_mutex shared_mutex quorum WITHOUT ${needs_notifications})

run_contract_in(haproxy PRIMITIVES mutex semaphore shared_mutex)

run_contract_in(
  twemproxy
  PRIMITIVES mutex semaphore numbered_semaphore multi_mutex shared_mutex shared_side quorum
  WITHOUT ${needs_notifications}
          # twemproxy has no SELECT.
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
