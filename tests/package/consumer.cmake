# Adds the test package_MODE, which builds and runs a consumer project. run_consumer describes MODE and FROM.
function(tranca_add_consumer mode from)
  tranca_add_check(
    package_${mode} "${CMAKE_COMMAND}" -E env "CMAKE=${CMAKE_COMMAND}" "GENERATOR=${CMAKE_GENERATOR}" "CXX=${CMAKE_CXX_COMPILER}"
    "LAUNCHER=${TRANCA_CCACHE}" "HIREDIS_ROOT=${HIREDIS_ROOT}" "HIREDIS_LIBRARY=${HIREDIS_LIBRARY}"
    "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/run_consumer" ${mode} "${from}" "${CMAKE_CURRENT_BINARY_DIR}/package ${mode}")
  set_tests_properties(package_${mode} PROPERTIES PROCESSORS 4) # the test runs a parallel build
endfunction()
