# A consumer that builds the library as a subproject.
cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES CXX)

set(settings CMAKE_CXX_COMPILER_LAUNCHER CMAKE_BUILD_TYPE CMAKE_CXX_EXTENSIONS CMAKE_CXX_STANDARD CMAKE_MODULE_PATH)
foreach(variable IN LISTS settings)
  set(original_${variable} "${${variable}}")
endforeach()

enable_testing()
include(FetchContent)
FetchContent_Declare(tranca SOURCE_DIR "${TRANCA_SOURCE_DIR}")
FetchContent_MakeAvailable(tranca)  # calls add_subdirectory()

# The subproject's settings must not leak into the parent project.
foreach(variable IN LISTS settings)
  if(NOT "${${variable}}" STREQUAL "${original_${variable}}")
    message(FATAL_ERROR "the parent project's ${variable} was set to \"${${variable}}\"")
  endif()
endforeach()
get_property(launcher TARGET tranca PROPERTY CXX_COMPILER_LAUNCHER)
if(NOT "${launcher}" STREQUAL "${CMAKE_CXX_COMPILER_LAUNCHER}")
  message(FATAL_ERROR "the subproject chose its own compiler launcher, \"${launcher}\"")
endif()

add_executable(consumer ../consumer/main.cpp)
set_target_properties(consumer PROPERTIES CXX_STANDARD 17)
target_link_libraries(consumer PRIVATE tranca::tranca)
