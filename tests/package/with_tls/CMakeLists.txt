# A consumer of a build with TLS. With FOUND_HIREDIS, it has already found hiredis, as the package file of hiredis or of
# redis-plus-plus would, but not hiredis_ssl.
cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES CXX)

if(FOUND_HIREDIS)
  add_library(hiredis::hiredis SHARED IMPORTED)
  set_target_properties(hiredis::hiredis PROPERTIES IMPORTED_LOCATION "${FOUND_HIREDIS}"
                                                    INTERFACE_INCLUDE_DIRECTORIES "${HIREDIS_ROOT}/include")
endif()
find_package(tranca REQUIRED)

add_executable(consumer main.cpp)
target_link_libraries(consumer PRIVATE tranca::tranca)
add_executable(header_only_consumer main.cpp)
target_link_libraries(header_only_consumer PRIVATE tranca::header_only)
