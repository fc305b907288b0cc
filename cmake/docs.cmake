# The reference: `cmake --build build --target docs` makes build/docs/index.html from the public headers, README.md and
# the pages in docs. Needs Doxygen. A warning is an error.
find_package(Doxygen QUIET)
if(NOT DOXYGEN_FOUND)
  return()
endif()

set(DOXYGEN_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/docs")
set(DOXYGEN_HTML_OUTPUT .)
set(DOXYGEN_GENERATE_TREEVIEW YES)
set(DOXYGEN_DISABLE_INDEX NO)
set(DOXYGEN_USE_MDFILE_AS_MAINPAGE README.md)
set(DOXYGEN_EXCLUDE include/tranca/detail)
set(DOXYGEN_EXCLUDE_SYMBOLS "tranca::detail" "std")
set(DOXYGEN_JAVADOC_AUTOBRIEF YES)
set(DOXYGEN_BUILTIN_STL_SUPPORT YES)
set(DOXYGEN_HIDE_FRIEND_COMPOUNDS YES)
set(DOXYGEN_HAVE_DOT NO)
set(DOXYGEN_STRIP_FROM_INC_PATH include)
set(DOXYGEN_IMAGE_PATH bench/published)
set(DOXYGEN_QUIET YES)
# Leaves out special members, what is there for the library itself, and links to pages that are not on the site.
set(DOXYGEN_INPUT_FILTER
    "sed -E 's/::inline v2//; /namespace v2/d; s/TRANCA_API //; /[(][)] noexcept = default/b; /operator=.*[{]$/b; /= default;|operator=\\(|&& other\\)|^    (explicit|.*nodiscard).*detail::/d; s/\\[([^]]*)\\]\\([^)]*\\.md\\)/\\1/g'")
set(DOXYGEN_WARN_AS_ERROR FAIL_ON_WARNINGS)
doxygen_add_docs(docs include/tranca docs README.md)
