#include "verify/faults/history.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <fstream>
#include <stdexcept>
#include <system_error>

#include <nlohmann/json.hpp>

namespace tranca::faults_test {

NLOHMANN_JSON_SERIALIZE_ENUM(op, {{op::acquire, "acquire"},
                                  {op::release, "release"},
                                  {op::extend, "extend"},
                                  {op::loss, "loss"},
                                  {op::check, "check"},
                                  {op::access, "access"},
                                  {op::nemesis, "nemesis"},
                                  {op::leftover, "leftover"},
                                  {op::owner, "owner"},
                                  {op::script, "script"}})
NLOHMANN_JSON_SERIALIZE_ENUM(
    phase, {{phase::invoked, "inv"}, {phase::ok, "ok"}, {phase::failed, "fail"}, {phase::unknown, "info"}})

namespace {

using json = nlohmann::ordered_json;

// Lists the fields once for both serialization and parsing.
void each_field(record& entry, const auto& use) {
    use("t", entry.time);
    use("proc", entry.process);
    use("op", entry.operation);
    use("ph", entry.phase);
    use("lock", entry.lock);
    use("att", entry.attempt);
    use("shared", entry.shared);
    use("fence", entry.fence);
    use("permits", entry.permits);
    use("lease", entry.lease);
    use("wait", entry.wait);
    use("valid_until", entry.valid_until);
    use("wall", entry.wall);
    use("writes", entry.writes);
    use("value", entry.value);
    use("target", entry.target);
    use("thread", entry.thread);
    use("several", entry.has_several_names);
    use("promised_until", entry.promised_until);
    use("why", entry.why);
}

}  // namespace

instant now() { return std::chrono::steady_clock::now().time_since_epoch().count(); }

std::string to_line(record what) {
    json line;
    each_field(what, [&]<class Value>(const char* name, const Value& value) {
        if (std::is_enum_v<Value> || value != Value{}) line[name] = value;
    });
    return line.dump(-1, ' ', false, json::error_handler_t::replace) + "\n";
}

record from_line(const std::string& text) {
    try {
        const auto line = json::parse(text);
        record result;
        each_field(result, [&](const char* name, auto& value) {
            if (const auto found = line.find(name); found != line.end()) found->get_to(value);
        });
        return result;
    } catch (const json::exception& failure) {
        throw std::runtime_error{"malformed record: " + text + ": " + failure.what()};
    }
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

history read_histories(const std::filesystem::path& directory) {
    history all;
    for (const auto& entry : std::filesystem::directory_iterator{directory}) {
        if (entry.path().extension() != ".jsonl") continue;
        std::ifstream in{entry.path()};
        for (std::string line; std::getline(in, line);)
            if (!in.eof()) all.push_back(from_line(line));
    }
    std::ranges::stable_sort(all, {}, &record::time);
    return all;
}

}  // namespace tranca::faults_test
