// Error texts that contain what a server said. What else they contain: unit/request_test.cpp and unit/endpoint_test.cpp.

namespace tranca::testing {
namespace {

using ErrorText = ::testing::Test;

// The server repeats the arguments of a command it does not know.
TEST_F(ErrorText, ContainsNoSecretThatTheServerRepeats) {
    const auto mine = token::generate();
    const std::string password = "pass-that-nobody-may-see";
    client redis{fresh().url()};
    for (const auto& command : {request{"NONSENSE", "lock:a", mine, password},
                                request{"CLIENT", "NONSENSE", password, mine}, request{"EVAL", "no Lua", 0, mine}}) {
        const std::string said = error_of([&] { return redis.run(command); }).what();
        EXPECT_THAT(said, Not(HasSubstr(password)));
        EXPECT_THAT(said, Not(HasSubstr(std::string{mine.text()})));
    }
}

TEST_F(ErrorText, IsShortAndPrintableWhateverTheServerSays) {
    for (const auto& text : {"ERR " + std::string(1'000'000, 'x'), std::string{"ERR \x1b[31m\x01 red"}}) {
        const fake_server chatty{always_error(text)};
        client redis{chatty.url()};
        const std::string said = error_of([&] { return redis.command("GET", "lock:a"); }).what();
        EXPECT_LT(said.size(), 5'000U);
        EXPECT_EQ(said.find('\x1b'), said.npos);
    }
}

}  // namespace
}  // namespace tranca::testing
