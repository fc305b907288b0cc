# Tests that search for bugs automatically. The mutants, models and fuzzers have their own `run` scripts.
if(NOT TARGET fmt::fmt)
  find_package(fmt QUIET)
endif()
if(NOT TARGET fmt::fmt)
  tranca_add_skipped(verify fmt)
  return()
endif()

tranca_add_test_directories(interleave faults)
if(TRANCA_MUTANTS) # set by mutants/run
  add_subdirectory(mutants)
endif()
