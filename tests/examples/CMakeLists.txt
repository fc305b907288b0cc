# Runs each example against its own Redis server, and compares the output with NAME.txt. The core's tests run its other
# examples, and ../managed/features runs first_lock.
file(GLOB examples CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/examples/managed/*.cpp")
list(TRANSFORM examples REPLACE ".*/(.*)[.]cpp$" "managed_\\1")
list(REMOVE_ITEM examples managed_first_lock)
if(NOT TRANCA_BUILD_MANAGED)
  set(examples "")
endif()

add_custom_target(tested_examples ALL)
foreach(example IN LISTS examples ITEMS failure_modes)
  if(example MATCHES "asio" AND NOT ASIO_INCLUDE_DIR)
    tranca_add_skipped(example_${example} Asio)
    continue()
  endif()
  add_dependencies(tested_examples tranca_example_${example})
  tranca_add_check(example_${example} "${CMAKE_CURRENT_SOURCE_DIR}/run" "$<TARGET_FILE:tranca_example_${example}>")
endforeach()

if(TRANCA_BUILD_MANAGED)
  add_dependencies(tested_examples cxx17_application)
  tranca_add_check(example_cxx17_application "${CMAKE_CURRENT_SOURCE_DIR}/run" "$<TARGET_FILE:cxx17_application>")
endif()
