# The lower layers, against a real redis-server and against fake servers.
tranca_add_test(
  connection_test
  connection_bad_server_test.cpp
  connection_exchange_test.cpp
  connection_handshake_test.cpp
  connection_sigpipe_test.cpp
  LABELS integration wire)
if(Hiredis_VERSION VERSION_GREATER_EQUAL 1.0)
  target_compile_definitions(connection_test PRIVATE TRANCA_TEST_RESP3=1)
endif()

# These measure time.
tranca_add_test(
  connection_time_test
  connection_connect_test.cpp
  connection_timeout_test.cpp
  tls_test.cpp
  LABELS integration wire
  SERIAL)

# By itself: it replaces getaddrinfo().
tranca_add_test(connection_addresses_test connection_addresses_test.cpp LABELS integration)

tranca_add_test(client_test client_connections_test.cpp LABELS integration wire)

tranca_add_test(transport_test transport_test.cpp LABELS integration wire threaded)

tranca_add_test(twemproxy_test twemproxy_test.cpp LABELS integration)

tranca_add_test(client_fork_test client_fork_test.cpp LABELS integration wire threaded)

# What hosted services and proxies lack or change.
tranca_add_test(
  hosted_test
  credentials_test.cpp
  documented_account_test.cpp
  missing_commands_test.cpp
  proxy_errors_test.cpp
  tls_files_test.cpp
  LABELS integration threaded)
