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

find_package(OpenSSL QUIET)
if(OpenSSL_FOUND)
  set(TRANCA_HAS_TLS TRUE)
elseif(tranca_tls_choice STREQUAL "AUTO")
  message(STATUS "tranca: building without TLS, because OpenSSL was not found (Debian, Ubuntu: libssl-dev); rediss:// URLs will be rejected")
else()
  message(FATAL_ERROR "TRANCA_WITH_TLS is ON, but OpenSSL was not found (Debian, Ubuntu: libssl-dev).")
endif()

if(TRANCA_HAS_TLS AND Hiredis_ssl_FOUND)
  set(TRANCA_CORE_HAS_TLS TRUE)
elseif(TRANCA_HAS_TLS AND (tranca_tls_choice STREQUAL "AUTO" OR TRANCA_BUILD_MANAGED))
  message(STATUS "tranca: building the core without TLS, because no hiredis_ssl was found for hiredis ${Hiredis_VERSION}")
elseif(TRANCA_HAS_TLS)
  message(FATAL_ERROR "TRANCA_WITH_TLS is ON, but no hiredis_ssl was found for hiredis ${Hiredis_VERSION}. It needs hiredis 1.0 or newer.")
endif()
