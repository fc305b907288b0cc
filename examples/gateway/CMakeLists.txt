if(NOT TARGET fmt::fmt)
  find_package(fmt QUIET)
endif()
find_path(TRANCA_ASIO_INCLUDE_DIR asio.hpp)
if(NOT TRANCA_ASIO_INCLUDE_DIR OR NOT TARGET fmt::fmt OR NOT cxx_std_20 IN_LIST CMAKE_CXX_COMPILE_FEATURES
   OR CMAKE_CROSSCOMPILING)
  message(STATUS "tranca: the gateway example is not built, because it needs Asio, fmt and a native C++20 compiler.")
  return()
endif()

add_library(tranca_locking_loop INTERFACE)
target_include_directories(tranca_locking_loop INTERFACE .)
target_include_directories(tranca_locking_loop SYSTEM INTERFACE "${TRANCA_ASIO_INCLUDE_DIR}")
# The Asio of Debian 12 and Ubuntu 22.04 does not know that clang 14 has standard coroutines.
target_compile_definitions(tranca_locking_loop INTERFACE ASIO_HAS_CO_AWAIT ASIO_HAS_STD_COROUTINE)

add_executable(tranca_example_gateway gateway.cpp)
set_target_properties(tranca_example_gateway PROPERTIES OUTPUT_NAME gateway)
target_link_libraries(tranca_example_gateway PRIVATE tranca_locking_loop tranca::tranca fmt::fmt)
target_compile_features(tranca_example_gateway PRIVATE cxx_std_20)
tranca_warnings(tranca_example_gateway)
if(COMMAND tranca_test_flags)
  tranca_test_flags(tranca_example_gateway)
endif()
