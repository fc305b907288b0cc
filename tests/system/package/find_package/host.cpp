// A program with its own copy of the library. It forks, lends its client to the plug-in, and unloads that.
#include <dlfcn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <tranca/tranca.hpp>

// True: the plug-in's error compares equal to ours, and the client still works after dlclose().
static bool lend(const tranca::client& redis, const char* path) {
    void* const plugin = ::dlopen(path, RTLD_NOW);
    int failures = 0;
    try {
        reinterpret_cast<void (*)(const tranca::client&)>(::dlsym(plugin, "try_to_acquire"))(redis);
    } catch (const tranca::error& failure) {
        failures += failure.code() == tranca::errc::connect_failed;
    }
    ::dlclose(plugin);
    try {
        const tranca::guard held = tranca::mutex{redis, "host"}.try_acquire();
    } catch (const tranca::error& failure) {
        failures += failure.code() == tranca::errc::connect_failed;
    }
    return failures == 2;
}

int main(int, char** argv) {
    const tranca::client redis{"unix:///no/such/socket"};
    if (::fork() == 0) return lend(redis, argv[1]) ? 0 : 1;
    int status = 0;
    ::wait(&status);
    return status == 0 ? 0 : 1;
}
