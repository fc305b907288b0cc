if(NOT ASIO_INCLUDE_DIR)
  tranca_add_skipped(managed_docs_test Asio)
  return()
endif()

# package_opentelemetry fetches the SDK and compiles the example in that header.
tranca_test_pages(
  managed_docs_test LIBRARY tranca::managed STANDARD 20
  PAGES docs/managed/*.md include/tranca/managed.hpp include/tranca/managed/*.hpp
  EXCEPT include/tranca/managed/opentelemetry.hpp)
