// A program with its own copy of the library, which forks, passes its client to a plugin and then unloads the plugin.
#include <dlfcn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <tranca/managed.hpp>
#include <tranca/managed/testing.hpp>

// Returns true if the plugin's error codes compare equal to ours, and its guard and the client survive dlclose().
static bool check_plugin(const tranca::managed::client& redis, const char* path) {
    void* const plugin = ::dlopen(path, RTLD_NOW);
    const auto try_to_acquire = reinterpret_cast<void (*)(const tranca::managed::client&, tranca::managed::guard&)>(
        ::dlsym(plugin, "try_to_acquire"));
    tranca::managed::guard held;
    try {
        try_to_acquire(tranca::managed::client{"unix:///no/such/socket"}, held);
        return false;
    } catch (const tranca::error& failure) {
        if (failure.code() != tranca::errc::connect_failed) return false;
    }
    // Holding a lock makes the host's I/O thread read the replies to the plugin's requests.
    const tranca::managed::guard own = tranca::managed::mutex{redis, "host"}.try_acquire();
    try_to_acquire(redis, held);
    ::dlclose(plugin);
    return own && held && held.release() == tranca::release_result::released;
}

int main(int, char** argv) {
    const tranca::managed::testing::temporary_redis server;
    const tranca::managed::client redis{server.url()};
    if (::fork() == 0) ::_exit(check_plugin(redis, argv[1]) ? 0 : 1);
    int status = 0;
    ::wait(&status);
    return status == 0 ? 0 : 1;
}
