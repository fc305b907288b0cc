#include "verify/interleave/extension.hpp"

namespace tranca::interleave {

std::unique_ptr<background_client> make_background_client(const gate& /*proxy*/) {
    return std::make_unique<background_client>();
}

const std::vector<named_script>& all_scripts() {
    static const std::vector<named_script> none;
    return none;
}

}  // namespace tranca::interleave
