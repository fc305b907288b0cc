#pragma once

/// @file
/// The settings of a TLS connection.

#include <string>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// Configures TLS. Each field is also a query parameter of a `rediss://` URL, and all files are in PEM format.
struct tls_options {
    std::string ca_file{};       ///< The trusted CAs. If this and `ca_directory` are empty, they are the system's.
    std::string ca_directory{};  ///< A directory of trusted CAs, with OpenSSL's hashed file names.
    std::string certificate{};   ///< The client certificate, for servers that require mutual TLS.
    std::string private_key{};   ///< The unencrypted private key of the client certificate.
    std::string server_name{};   ///< The name for SNI and host name verification, or empty to use the host.
    bool verify = true;          ///< Whether to verify the server. Disabling this allows impersonation.
};

}  // namespace TRANCA_ABI
}  // namespace tranca
