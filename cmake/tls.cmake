# Resolves the option TRANCA_WITH_TLS to two Booleans. TRANCA_HAS_TLS means that OpenSSL is available, which is all that the
# managed locks need. TRANCA_CORE_HAS_TLS means that hiredis_ssl is available too.

string(TOUPPER "${TRANCA_WITH_TLS}" tranca_tls_choice)
if(NOT tranca_tls_choice MATCHES "^(AUTO|ON|OFF|TRUE|FALSE|YES|NO|Y|N|1|0)$")
  message(FATAL_ERROR "TRANCA_WITH_TLS must be AUTO, ON or OFF, but is \"${TRANCA_WITH_TLS}\".")
endif()

set(TRANCA_HAS_TLS FALSE)
set(TRANCA_CORE_HAS_TLS FALSE)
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
if(OpenSSL_FOUND)
  set(TRANCA_HAS_TLS TRUE)
elseif(tranca_tls_choice STREQUAL "AUTO")
  message(STATUS "tranca: building without TLS (rediss://), because OpenSSL was not found. ${tranca_openssl_remedy}")
else()
  message(FATAL_ERROR "TRANCA_WITH_TLS is ON, but OpenSSL was not found. ${tranca_openssl_remedy}")
endif()

if(TRANCA_HAS_TLS AND Hiredis_ssl_FOUND)
  set(TRANCA_CORE_HAS_TLS TRUE)
elseif(TRANCA_HAS_TLS AND (tranca_tls_choice STREQUAL "AUTO" OR TRANCA_BUILD_MANAGED))
  message(STATUS "tranca: building the core without TLS (rediss://), because hiredis ${Hiredis_VERSION} has no hiredis_ssl. "
                 "${tranca_hiredis_remedy}")
elseif(TRANCA_HAS_TLS)
  message(FATAL_ERROR "TRANCA_WITH_TLS is ON, but hiredis ${Hiredis_VERSION} has no hiredis_ssl. ${tranca_hiredis_remedy}")
endif()
