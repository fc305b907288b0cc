// Creates an empty directory, and removes it with its contents on destruction.
//
//     const temporary_directory home;
//     std::ofstream{home / "settings"} << "port 7001\n";
//
// The path is short enough for Unix sockets. The destructor does nothing in a forked child.
#pragma once

#include <stdlib.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>

namespace tranca::testing {

class temporary_directory {
public:
    temporary_directory() : path_{make()}, owner_{::getpid()} {}
    temporary_directory(temporary_directory&&) = delete;
    ~temporary_directory() {
        std::error_code ignored;
        if (owner_ == ::getpid()) std::filesystem::remove_all(path_, ignored);
    }

    [[nodiscard]] const std::filesystem::path& path() const { return path_; }
    [[nodiscard]] std::filesystem::path operator/(std::string_view name) const { return path_ / name; }

private:
    static std::filesystem::path make() {
        std::filesystem::path parent = std::filesystem::temp_directory_path();
        if (parent.native().size() > 60) parent = "/tmp";  // Unix socket paths are limited to 107 bytes.
        std::string name = (parent / "tranca-XXXXXX").native();
        if (::mkdtemp(name.data()) == nullptr)
            throw std::system_error{errno, std::generic_category(), "mkdtemp " + name};
        return name;
    }

    std::filesystem::path path_;
    pid_t owner_{-1};
};

}  // namespace tranca::testing
