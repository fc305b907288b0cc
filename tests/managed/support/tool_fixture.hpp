// The fixture for tests of the CLI.
#pragma once

namespace tranca::testing {

using words = std::vector<std::string>;

inline exit_status exited_with(int code) { return {.code = code}; }
inline exit_status killed_by(int signal) { return {.by_signal = true, .code = signal}; }

class Tool : public redis_fixture {
protected:
    [[nodiscard]] process start(const words& arguments, const std::string& url = {}) {
        words all{TRANCA_TOOL, "--url", url.empty() ? server.url() : url};
        all.insert(all.end(), arguments.begin(), arguments.end());
        return process::start(all, {.output = home / "output"});
    }
    exit_status run(const words& arguments) { return start(arguments).wait(60s).value_or(exited_with(-1)); }

    /// Returns the output that was printed since the previous call.
    [[nodiscard]] std::string output() {
        std::ifstream file{home / "output"};
        const std::string all{std::istreambuf_iterator<char>{file}, {}};
        auto fresh = all.substr(std::min(read_, all.size()));
        read_ = all.size();
        return fresh;
    }

    /// Returns a command that runs `work` and ignores SIGTERM. It prints "overlap" if another command with the same
    /// `name` is still running.
    [[nodiscard]] words overlap_detector(const std::string& name, const std::string& work) const {
        const auto file = (home / name).native();
        return {"sh", "-c", "trap '' TERM; exec 9>" + file + "; flock -n 9 || echo overlap; " + work};
    }

    static words with_command(words options, const words& command) {
        options.emplace_back("--");
        options.insert(options.end(), command.begin(), command.end());
        return options;
    }

    /// Runs a bash script in `home`, in a new process group. Calls to `tranca` in the script use the test's server.
    [[nodiscard]] process start_script(const std::string& script) {
        const auto path = std::filesystem::path{TRANCA_TOOL}.parent_path().native() + ":" + std::getenv("PATH");
        return process::start(
            {"env", "--default-signal", "PATH=" + path, "TRANCA_URL=" + server.url(), "bash", "-c", script},
            {.output = home / "output", .directory = home / "."});
    }
    exit_status run_script(const std::string& script) {
        return start_script(script).wait(60s).value_or(exited_with(-1));
    }

    temporary_directory home;

private:
    std::size_t read_ = 0;
};

}  // namespace tranca::testing
