// A program with its own copy of the library. It forks, lends its client to the plug-in, and unloads that.
#include <dlfcn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <tranca/testing.hpp>
#include <tranca/tranca.hpp>

// True: the plug-in's error compares equal to ours, and its guard and the client still work after dlclose().
static bool lend(const tranca::client& redis, const char* path) {
    void* const plugin = ::dlopen(path, RTLD_NOW);
    const auto try_to_acquire =
        reinterpret_cast<void (*)(const tranca::client&, tranca::guard&)>(::dlsym(plugin, "try_to_acquire"));
    tranca::guard held;
    try {
        try_to_acquire(tranca::client{"unix:///no/such/socket"}, held);
        return false;
    } catch (const tranca::error& failure) {
        if (failure.code() != tranca::errc::connect_failed) return false;
    }
    const tranca::guard own = tranca::mutex{redis, "host"}.try_acquire();  // so our thread reads the plug-in's replies
    try_to_acquire(redis, held);
    ::dlclose(plugin);
    return own && held && held.release() == tranca::release_result::released;
}

int main(int, char** argv) {
    const tranca::testing::temporary_redis server;
    const tranca::client redis{server.url()};
    if (::fork() == 0) ::_exit(lend(redis, argv[1]) ? 0 : 1);
    int status = 0;
    ::wait(&status);
    return status == 0 ? 0 : 1;
}
