# Neither target is built with sanitizers, because the library is also loaded into uninstrumented programs such as Redis.
add_library(virtual_time_preload MODULE preload.cpp)
target_compile_options(virtual_time_preload PRIVATE -fno-exceptions -U_GLIBCXX_ASSERTIONS) # so that it needs only libc
target_link_options(virtual_time_preload PRIVATE LINKER:--as-needed,-Bsymbolic)
target_link_libraries(virtual_time_preload PRIVATE ${CMAKE_DL_LIBS})

add_executable(virtual_time launcher.cpp process_tree.cpp)
target_compile_definitions(virtual_time PRIVATE TRANCA_PRELOAD_LIBRARY="$<TARGET_FILE:virtual_time_preload>")
add_dependencies(virtual_time virtual_time_preload)

foreach(target virtual_time virtual_time_preload)
  target_compile_features(${target} PRIVATE cxx_std_20)
  target_compile_options(${target} PRIVATE -O1)
  tranca_warnings(${target})
endforeach()
