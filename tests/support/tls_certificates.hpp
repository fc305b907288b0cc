// Generates a CA, server and client certificates signed by it, and a second, unrelated CA.
//
//     const tls_certificates certificates;  // Runs openssl, which takes about 50 ms.
//     redis_server server{{.tls = &certificates}};
//     connection redis{"rediss://" + server.tls().text() + "?ca_file=" + certificates.ca().string()};
//
// The server certificate is valid for localhost and 127.0.0.1.
#pragma once

#include <filesystem>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include "support/process.hpp"
#include "support/temporary_directory.hpp"

namespace tranca::testing {

class tls_certificates {
public:
    tls_certificates() {
        make_ca("ca");
        make_ca("unrelated");
        sign("server", "subjectAltName=DNS:localhost,IP:127.0.0.1\nextendedKeyUsage=serverAuth\n");
        sign("client", "extendedKeyUsage=clientAuth\n");
    }

    [[nodiscard]] std::filesystem::path ca() const { return home_ / "ca.crt"; }
    [[nodiscard]] std::filesystem::path unrelated_ca() const { return home_ / "unrelated.crt"; }
    [[nodiscard]] std::filesystem::path server_certificate() const { return home_ / "server.crt"; }
    [[nodiscard]] std::filesystem::path server_key() const { return home_ / "server.key"; }
    [[nodiscard]] std::filesystem::path client_certificate() const { return home_ / "client.crt"; }
    [[nodiscard]] std::filesystem::path client_key() const { return home_ / "client.key"; }

private:
    void make_ca(const std::string& name) const {
        openssl({"req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30",
                 "-subj", "/CN=" + name, "-keyout", home_ / (name + ".key"), "-out", home_ / (name + ".crt")});
    }

    void sign(const std::string& name, const std::string& extensions) const {
        std::ofstream{home_ / (name + ".ext")} << extensions;
        openssl({"req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj",
                 "/CN=" + name, "-keyout", home_ / (name + ".key"), "-out", home_ / (name + ".csr")});
        openssl({"x509", "-req", "-days", "30", "-in", home_ / (name + ".csr"), "-CA", home_ / "ca.crt", "-CAkey",
                 home_ / "ca.key", "-set_serial", name == "server" ? "1" : "2", "-extfile", home_ / (name + ".ext"),
                 "-out", home_ / (name + ".crt")});
    }

    void openssl(std::vector<std::string> words) const {
        words.insert(words.begin(), "openssl");
        auto run = process::start(words, process_options{home_ / "openssl.log"});
        const auto status = run.wait(std::chrono::seconds{30});
        if (!status || !status->ok()) {
            std::ostringstream log;
            log << std::ifstream{home_ / "openssl.log"}.rdbuf();
            throw std::runtime_error{"openssl " + words.at(1) + " failed:\n" + log.str()};
        }
    }

    temporary_directory home_;
};

// Returns the certificates that all tests in a binary share, generating them on first use.
[[nodiscard]] inline const tls_certificates& certificates() {
    static const tls_certificates instance;
    return instance;
}

}  // namespace tranca::testing
