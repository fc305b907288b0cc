# Checks the source tree's layers, scripts, links and published report, and that another project can use the installed
# library.
tranca_add_check(check_layers "${CMAKE_COMMAND}" -E env "CPATH=$<JOIN:$<TARGET_PROPERTY:tranca,INCLUDE_DIRECTORIES>,:>"
                 "${CMAKE_CURRENT_SOURCE_DIR}/check_layers")
tranca_add_check(check_scripts "${CMAKE_CURRENT_SOURCE_DIR}/check_scripts")
if(PYTHON3)
  tranca_add_check(check_docs "${CMAKE_CURRENT_SOURCE_DIR}/check_docs")
  tranca_add_check(check_published_report "${CMAKE_CURRENT_SOURCE_DIR}/check_published_report")
else()
  tranca_add_skipped(check_docs python3)
  tranca_add_skipped(check_published_report python3)
endif()

# The package does not export the flags that linking an instrumented library needs.
if(TRANCA_INSTALL AND NOT TRANCA_SANITIZE)
  include(../package/consumer.cmake)
  add_custom_target(installed_targets)
  add_dependencies(installed_targets tranca)
  tranca_add_consumer(find_package "${PROJECT_BINARY_DIR}")
endif()
