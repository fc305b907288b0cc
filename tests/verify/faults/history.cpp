#include "verify/faults/history.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <fstream>
#include <iterator>
#include <stdexcept>
#include <system_error>

#include "verify/faults/fields.hpp"

namespace tranca::faults_test {

namespace {

// In the order of the enums.
constexpr std::array op_names{"acquire", "release", "extend", "check",   "access",
                              "commit",  "applied", "error",  "nemesis", "leftover"};
constexpr std::array phase_names{"invoked", "ok", "failed", "unknown"};

// Presents an enum as its name, so that people can read a history.
template <class Enum>
void use_by_name(const char* field, Enum& value, const auto& names, const auto& use) {
    std::string name = names.at(static_cast<std::size_t>(value));
    use(field, name);
    const auto found = std::find(names.begin(), names.end(), name);
    if (found == names.end()) throw std::runtime_error{"unknown name in a record: " + name};
    value = static_cast<Enum>(found - names.begin());
}

// Lists the fields once for both serialization and parsing.
void each_field(record& entry, const auto& use) {
    use("t", entry.time);
    use("proc", entry.process);
    use_by_name("op", entry.operation, op_names, use);
    use_by_name("ph", entry.phase, phase_names, use);
    use("lock", entry.lock);
    use("att", entry.attempt);
    use("shared", entry.shared);
    use("fence", entry.fence);
    use("permit", entry.is_permit);
    use("lease", entry.lease);
    use("wait", entry.wait);
    use("valid_until", entry.valid_until);
    use("wall", entry.wall);
    use("writes", entry.writes);
    use("value", entry.value);
    use("target", entry.target);
    use("why", entry.why);
}

}  // namespace

instant now() { return std::chrono::steady_clock::now().time_since_epoch().count(); }

std::string to_line(record what) {
    std::ostringstream line;
    each_field(what, [&]<class Value>(const char* name, const Value& value) {
        if (value != Value{}) write_field(line, name, value);
    });
    return line.str() + "\n";
}

record from_line(const std::string& line) {
    record result;
    read_fields(line, [&](const auto& use) { each_field(result, use); });
    return result;
}

history_writer::history_writer(const std::filesystem::path& file)
    : file_{::open(file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)} {
    if (!file_) throw std::system_error{errno, std::generic_category(), file.string()};
}

void history_writer::write(record what) const {
    if (what.time == 0) what.time = now();
    if (what.process == 0) what.process = ::getpid();
    const auto line = to_line(std::move(what));
    if (::write(file_.get(), line.data(), line.size()) != static_cast<ssize_t>(line.size()))
        throw std::system_error{errno, std::generic_category(), "writing a history"};
}

std::optional<record> last_record(const std::filesystem::path& file) {
    std::ifstream in{file};
    std::string last;
    for (std::string line; std::getline(in, line) && !in.eof();)
        last = line;
    if (last.empty()) return std::nullopt;
    return from_line(last);
}

history read_history(const std::filesystem::path& file) {
    history records;
    std::ifstream in{file};
    for (std::string line; std::getline(in, line) && !in.eof();)
        records.push_back(from_line(line));
    return records;
}

history read_histories(const std::filesystem::path& directory) {
    history all;
    for (const auto& entry : std::filesystem::directory_iterator{directory}) {
        if (entry.path().extension() != ".history") continue;
        std::ranges::move(read_history(entry.path()), std::back_inserter(all));
    }
    std::ranges::stable_sort(all, {}, &record::time);
    return all;
}

}  // namespace tranca::faults_test
