// Lets the search run a second client next to the core's connection. managed/extension.cpp adds that of the managed
// locks, and a build without them links no_extension.cpp.
#pragma once

#include "verify/interleave/gate.hpp"

namespace tranca::interleave {

/// A client that also works in the background, which the stepped thread has to do in its place.
class background_client {
public:
    virtual ~background_client() = default;

    /// Subscribes to notifications through the gate.
    virtual void subscribe() {}
    virtual void await_background_calls() {}
    [[nodiscard]] virtual bool is_connecting() const { return false; }
};

/// A script that is called by its hash.
struct named_script {
    std::string name;
    std::string text;
    std::string sha1;
    bool is_release;
};

[[nodiscard]] std::unique_ptr<background_client> make_background_client(const gate& proxy);
[[nodiscard]] const std::vector<named_script>& all_scripts();

}  // namespace tranca::interleave
