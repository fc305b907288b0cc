# A user's project that compiles the library as a part of itself.
cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES CXX)

enable_testing()
include(FetchContent)
FetchContent_Declare(tranca SOURCE_DIR "${TRANCA_SOURCE_DIR}")
FetchContent_MakeAvailable(tranca)  # this is what calls add_subdirectory()

# What we set for ourselves stays with us.
foreach(variable CMAKE_CXX_COMPILER_LAUNCHER CMAKE_BUILD_TYPE CMAKE_CXX_EXTENSIONS CMAKE_CXX_STANDARD CMAKE_MODULE_PATH)
  if(NOT "${${variable}}" STREQUAL "" AND NOT variable STREQUAL "CMAKE_CXX_COMPILER_LAUNCHER")
    message(FATAL_ERROR "the guest's ${variable} was set to \"${${variable}}\"")
  endif()
endforeach()

add_executable(consumer ../find_package/main.cpp ../find_package/sloppy.cpp)
target_link_libraries(consumer PRIVATE tranca::tranca)
