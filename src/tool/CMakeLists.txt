# Builds and installs the `tranca` CLI with its man page and shell completions.

add_executable(
  tranca_tool
  audit.cpp
  guardian.cpp
  job.cpp
  lookup.cpp
  main.cpp
  nesting.cpp
  password.cpp
  process_tree.cpp
  reports.cpp
  signals.cpp
  text.cpp)
set_target_properties(tranca_tool PROPERTIES OUTPUT_NAME tranca)
target_link_libraries(tranca_tool PRIVATE tranca::managed fmt::fmt CLI11::CLI11 nlohmann_json::nlohmann_json)
target_compile_options(tranca_tool PRIVATE ${TRANCA_PROGRAM_FLAGS})
tranca_warnings(tranca_tool)
tranca_sanitize(tranca_tool)

include(GNUInstallDirs)
install(TARGETS tranca_tool RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}")
install(FILES tranca.1 DESTINATION "${CMAKE_INSTALL_MANDIR}/man1")
install(FILES completions/tranca.bash DESTINATION "${CMAKE_INSTALL_DATADIR}/bash-completion/completions" RENAME tranca)
install(FILES completions/_tranca DESTINATION "${CMAKE_INSTALL_DATADIR}/zsh/site-functions")
install(FILES completions/tranca.fish DESTINATION "${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d")
