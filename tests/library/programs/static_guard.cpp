// Exits with a static guard whose connection the server has closed.
//
//     static_guard URL
#include <tranca/tranca.hpp>

int main(int /*argc*/, char** argv) {
    static tranca::connection redis{argv[1]};
    static tranca::guard held;  // It is older than any exit handler of OpenSSL, and so is destroyed after that.
    held = tranca::px_lock{redis, "thing"}.acquire();
    redis.command("CLIENT", "KILL", "ID", redis.command("CLIENT", "ID").integer(), "SKIPME", "no");
}
