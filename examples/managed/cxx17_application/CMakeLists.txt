# A C++17 application that uses the managed locks. Linking tranca privately limits C++20 to lock_service.cpp.
set(CMAKE_CXX_STANDARD 17)

add_library(lock_service STATIC lock_service.cpp)
target_link_libraries(lock_service PRIVATE tranca::managed)

add_executable(cxx17_application main.cpp)
target_link_libraries(cxx17_application PRIVATE lock_service)
