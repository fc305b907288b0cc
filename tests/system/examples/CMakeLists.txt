# Runs each example against its own Redis server, and compares the output with NAME.txt.
file(GLOB examples CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/examples/*.cpp")
list(TRANSFORM examples REPLACE ".*/(.*)[.]cpp$" "\\1")
list(REMOVE_ITEM examples first_lock) # ../../features runs it
list(FILTER examples EXCLUDE REGEX "^basic_") # ../../basic runs these

add_custom_target(tested_examples ALL)
foreach(example IN LISTS examples)
  if(example MATCHES "^asio_" AND NOT ASIO_INCLUDE_DIR)
    tranca_add_skipped(example_${example} Asio)
    continue()
  endif()
  add_dependencies(tested_examples tranca_example_${example})
  tranca_add_check(example_${example} "${CMAKE_CURRENT_SOURCE_DIR}/run" "$<TARGET_FILE:tranca_example_${example}>")
endforeach()

add_dependencies(tested_examples cxx17_application)
tranca_add_check(example_cxx17_application "${CMAKE_CURRENT_SOURCE_DIR}/run" "$<TARGET_FILE:cxx17_application>")
