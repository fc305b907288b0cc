# The examples, one short program an idea. Each is a test too: it is run against a redis-server of its own, and what it
# prints is compared with expected/NAME.txt. As a guest (add_subdirectory with TRANCA_BUILD_EXAMPLES=ON) they are built
# and nothing is added to the guest's tests.

set(examples
    first_lock
    critical_section
    nightly_job
    marketplace
    five_at_a_time
    ladder_flaws
    ladder_five_at_a_time
    streaming_permit
    ladder_streaming_permit
    two_items_in_order
    transfer_at_once
    cluster_slots
    std_scoped_lock
    fenced_ledger
    price_list
    quorum_of_masters
    watched_lock
    end_on_sigterm
    event_loop
    leader
    expiring_token
    unit_test)

# Debian's libasio-dev; the library itself does not need it.
find_path(ASIO_INCLUDE_DIR asio.hpp)
if(ASIO_INCLUDE_DIR)
  list(APPEND examples asio_server asio_end_on_sigterm)
  tranca_asio_sources(asio_server.cpp asio_end_on_sigterm.cpp)
endif()

foreach(example IN LISTS examples)
  add_executable(tranca_example_${example} ${example}.cpp)
  set_target_properties(tranca_example_${example} PROPERTIES OUTPUT_NAME ${example})
  target_link_libraries(tranca_example_${example} PRIVATE tranca::tranca)
  tranca_warnings(tranca_example_${example})
  if(COMMAND tranca_test_flags)
    tranca_test_flags(tranca_example_${example})
  endif()
endforeach()

if(NOT PROJECT_IS_TOP_LEVEL AND NOT TRANCA_BUILD_TESTS)
  return()
endif()

foreach(example IN LISTS examples)
  if(TARGET tranca_tests_examples)
    add_dependencies(tranca_tests_examples tranca_example_${example})
  endif()
  add_test(NAME example_${example} COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run_example"
                                           "$<TARGET_FILE:tranca_example_${example}>")
  set_tests_properties(example_${example} PROPERTIES LABELS examples TIMEOUT 60)
endforeach()

add_test(NAME check_readme COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check_readme")
set_tests_properties(check_readme PROPERTIES LABELS check TIMEOUT 60)
