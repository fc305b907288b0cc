// The names that any snippet in the documentation may use without declaring them, and the program that runs one
// snippet:
//
//     snippets PORT NAME [FAULT]
//
// If FAULT is lose-first-lease, the first do_work() throws lease_lost, as a commit would after a pause.
#pragma once

#include <atomic>
#include <chrono>
#include <iostream>
#include <map>
#include <string>
#include <thread>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

inline std::atomic<bool> must_lose_lease{false};

// Placeholders for the application's own code.
template <class... Arguments>
void do_work(const Arguments&...) {
    if (must_lose_lease.exchange(false)) throw tranca::lease_lost{"the work was paused"};
    std::this_thread::sleep_for(50ms);  // A job of 100 batches then lasts beyond its first renewal.
}

template <class... Arguments>
int read_from_storage(const Arguments&...) {
    return 0;
}

template <class... Arguments>
void write_to_storage(const Arguments&...) {}

struct snippet_context {
    int port;
    std::string host = "127.0.0.1";
    std::string password{};
    std::string order = "A-1001";
    std::string url = "redis://" + host + ":" + std::to_string(port);
    tranca::connection connection{host, port};
#if __cplusplus >= 202002L
    std::stop_token stop_token{};
#endif
};

inline std::map<std::string, void (*)(int port)> snippets;

#define SNIPPET(name)                                                                        \
    struct name : snippet_context {                                                          \
        void run();                                                                          \
    };                                                                                       \
    const auto name##_entry = snippets.emplace(#name, [](int port) { name{{port}}.run(); }); \
    void name::run()

int main(int argc, char** argv) try {
    if (argc < 3) return 2;
    must_lose_lease = argc > 3 && argv[3] == std::string{"lose-first-lease"};
    snippets.at(argv[2])(std::stoi(argv[1]));
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
}
