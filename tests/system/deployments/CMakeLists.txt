# The contract behind proxies, and for an account without channels; see ../../contract/place.hpp.
add_custom_target(contract_in_places ALL)
add_dependencies(contract_in_places contract_test)

# For the sake of time, only over some of the models.
function(run_contract_in place)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "MODELS;WITHOUT")
  list(TRANSFORM arg_MODELS PREPEND "*/")
  list(JOIN arg_MODELS ":" chosen)
  # These connect with accounts of their own.
  list(APPEND arg_WITHOUT "Rights*")
  # It has servers of its own.
  list(APPEND arg_WITHOUT "Switchover.*")
  # These take long. twemproxy refuses such long keys; the other test concerns only the client's threads.
  list(APPEND arg_WITHOUT "LongNames.*" "*.GuardsMayBeDestroyedWhileTheirLeasesEnd/*")
  list(JOIN arg_WITHOUT ":" left_out)
  tranca_run_in_shards(
    contract_in_${place} contract_test
    SHARDS 5
    FILTER "${chosen}-${left_out}"
    ENVIRONMENT TRANCA_TEST_PLACE=${place} TRANCA_TEST_ALL_PRIMITIVES=1)
endfunction()

# The ladder always polls, so channels mean nothing to it.
# A waiter that polls does not sleep long enough to be stalled in its sleep.
set(needs_notices "Sickness.StalledWaiter*")
run_contract_in(no_channels MODELS mutex semaphore multi_mutex shared_mutex quorum WITHOUT ${needs_notices})

run_contract_in(haproxy MODELS px_lock mutex semaphore shared_mutex)

# The ladder's semaphores need MULTI.
run_contract_in(
  twemproxy
  MODELS mutex semaphore numbered_semaphore multi_mutex shared_mutex shared_side quorum
  WITHOUT ${needs_notices}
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
