foreach(mode pkg_config deb boost_asio opentelemetry)
  tranca_add_consumer(${mode} "${PROJECT_BINARY_DIR}")
endforeach()
foreach(mode headers conan tls_option)
  tranca_add_consumer(${mode} "${PROJECT_SOURCE_DIR}")
endforeach()
tranca_add_check(package_managed_mistakes "${CMAKE_CURRENT_SOURCE_DIR}/../check_mistakes" managed/mistakes.cpp
                 "${CMAKE_CXX_COMPILER}" -std=c++20)
