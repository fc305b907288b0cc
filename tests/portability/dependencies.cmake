# Builds the dependencies from source for the libcxx, windows and arm64 presets, because Debian's binaries do not work
# with another standard library or platform. `run` puts the necessary sources into build/portability.
set(tranca_sources "${PROJECT_SOURCE_DIR}/build/portability")

add_library(fmt::fmt INTERFACE IMPORTED)
target_include_directories(fmt::fmt INTERFACE "${tranca_sources}/include")
target_compile_definitions(fmt::fmt INTERFACE FMT_HEADER_ONLY)

if(CMAKE_CROSSCOMPILING)
  enable_language(C)
  set(tranca_hiredis alloc.c async.c hiredis.c net.c read.c sds.c sockcompat.c)
  list(TRANSFORM tranca_hiredis PREPEND "${tranca_sources}/vendor/hiredis/")
  add_library(hiredis STATIC ${tranca_hiredis})
  target_include_directories(hiredis SYSTEM INTERFACE "${tranca_sources}/vendor")
  target_link_libraries(hiredis PRIVATE $<$<PLATFORM_ID:Windows>:ws2_32>)
  set_target_properties(hiredis PROPERTIES UNITY_BUILD OFF)
endif()

if(NOT WIN32)
  set(tranca_gtest /usr/src/googletest)
  add_library(gtest STATIC "${tranca_gtest}/googletest/src/gtest-all.cc" "${tranca_gtest}/googlemock/src/gmock-all.cc")
  target_include_directories(gtest SYSTEM PUBLIC "${tranca_gtest}/googletest/include" "${tranca_gtest}/googlemock/include"
                             PRIVATE "${tranca_gtest}/googletest" "${tranca_gtest}/googlemock")
  target_compile_features(gtest PRIVATE cxx_std_17)
  add_library(GTest::gtest ALIAS gtest)
  add_library(GTest::gmock ALIAS gtest)
endif()
