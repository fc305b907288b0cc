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
void each_field(record& one, const auto& use) {
    use("t", one.time);
    use("proc", one.process);
    use("op", one.operation);
    use("ph", one.phase);
    use("lock", one.lock);
    use("att", one.attempt);
    use("shared", one.shared);
    use("fence", one.fence);
    use("permits", one.permits);
    use("lease", one.lease);
    use("wait", one.wait);
    use("valid_until", one.valid_until);
    use("wall", one.wall);
    use("writes", one.writes);
    use("value", one.value);
    use("target", one.target);
    use("thread", one.thread);
    use("several", one.has_several_names);
    use("promised_until", one.promised_until);
    use("why", one.why);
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
        record made;
        each_field(made, [&](const char* name, auto& value) {
            if (const auto found = line.find(name); found != line.end()) found->get_to(value);
        });
        return made;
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
