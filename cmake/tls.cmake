# Resolves the option TRANCA_WITH_TLS to the Boolean TRANCA_HAS_TLS.

string(TOUPPER "${TRANCA_WITH_TLS}" tranca_tls_choice)
if(NOT tranca_tls_choice MATCHES "^(AUTO|ON|OFF|TRUE|FALSE|YES|NO|Y|N|1|0)$")
  message(FATAL_ERROR "TRANCA_WITH_TLS must be AUTO, ON or OFF, but is \"${TRANCA_WITH_TLS}\".")
endif()

set(TRANCA_HAS_TLS FALSE)
if(NOT tranca_tls_choice)
  return()
endif()

# Running CMake again finds a newly installed package, because a failed search is repeated. A hiredis in another prefix needs
# HIREDIS_ROOT, because the cache keeps the hiredis that was found first.
set(tranca_openssl_remedy "Install it (Debian, Ubuntu: libssl-dev) and run CMake again.")
string(CONCAT tranca_hiredis_remedy "Build hiredis 1.x with USE_SSL=1 in a prefix of its own and run CMake with "
              "-DHIREDIS_ROOT=<prefix> (see docs/installation.md#tls).")
if(TARGET "${HIREDIS_LIBRARY}") # HIREDIS_ROOT does not override a target of the parent project or of vcpkg.
  set(tranca_hiredis_remedy "The target ${HIREDIS_LIBRARY} must be hiredis 1.x, built with ENABLE_SSL=ON (vcpkg: hiredis[ssl]).")
endif()

find_package(OpenSSL QUIET)
if(NOT OpenSSL_FOUND)
  set(tranca_tls_problem "OpenSSL was not found. ${tranca_openssl_remedy}")
elseif(NOT Hiredis_ssl_FOUND)
  set(tranca_tls_problem "hiredis ${Hiredis_VERSION} has no hiredis_ssl. ${tranca_hiredis_remedy}")
else()
  set(TRANCA_HAS_TLS TRUE)
  return()
endif()

if(tranca_tls_choice STREQUAL "AUTO")
  message(STATUS "tranca: building without TLS (rediss://), because ${tranca_tls_problem}")
else()
  message(FATAL_ERROR "TRANCA_WITH_TLS is ON, but ${tranca_tls_problem}")
endif()
