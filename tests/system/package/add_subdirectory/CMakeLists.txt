# A consumer that builds the library as a subproject.
cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES CXX)

enable_testing()
include(FetchContent)
FetchContent_Declare(tranca SOURCE_DIR "${TRANCA_SOURCE_DIR}")
FetchContent_MakeAvailable(tranca)  # calls add_subdirectory()

# The subproject's settings must not leak into the parent project.
foreach(variable CMAKE_CXX_COMPILER_LAUNCHER CMAKE_BUILD_TYPE CMAKE_CXX_EXTENSIONS CMAKE_CXX_STANDARD CMAKE_MODULE_PATH)
  if(NOT "${${variable}}" STREQUAL "" AND NOT variable STREQUAL "CMAKE_CXX_COMPILER_LAUNCHER")
    message(FATAL_ERROR "the parent project's ${variable} was set to \"${${variable}}\"")
  endif()
endforeach()

add_executable(consumer ../find_package/main.cpp ../find_package/sloppy.cpp)
target_link_libraries(consumer PRIVATE tranca::tranca)
