# Asynchronous waits: for any event loop, and with Asio.
tranca_add_test(async_test async_test.cpp LABELS integration threaded)

find_path(ASIO_INCLUDE_DIR asio.hpp)
if(ASIO_INCLUDE_DIR)
  tranca_add_test(asio_test asio_test.cpp LABELS integration threaded)
  tranca_asio_sources(asio_test.cpp)
endif()

tranca_add_test(async_load_test load_test.cpp LABELS load TIMEOUT 120 SERIAL)
