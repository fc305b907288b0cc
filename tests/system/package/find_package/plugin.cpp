// A shared object that contains the library, where that is a static one.
#include <tranca/tranca.hpp>

extern "C" void write_alone(const char* url) {
    const tranca::client redis{url};
    const tranca::guard held = tranca::mutex{redis, "plugin"}.acquire();
}
