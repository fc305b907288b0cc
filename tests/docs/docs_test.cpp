// Runs each example that `extract` found in the documentation against an empty server.

namespace tranca::testing {
namespace {

struct example {
    std::string name;
    std::string program;  // Equal to the name, unless the example is a snippet.
};

const example examples[] = {
#include "examples.inc"
};

class DocumentedExample : public redis_fixture, public ::testing::WithParamInterface<example> {
protected:
    [[nodiscard]] std::vector<std::string> command_line() const {
        const std::string directory = TRANCA_EXAMPLE_DIRECTORY "/";
        const auto& [name, program] = GetParam();
        const auto port = std::to_string(server.port());
        if (program != name) return {directory + program, port, name};
        return {directory + name, port};
    }
};

TEST_P(DocumentedExample, ExitsSuccessfully) { EXPECT_EQ(process::start(command_line()).wait(60s), exited(0)); }

INSTANTIATE_TEST_SUITE_P(, DocumentedExample, ::testing::ValuesIn(examples),
                         [](const auto& test) { return test.param.name; });

}  // namespace
}  // namespace tranca::testing
