// Numbers in commands and replies. The stage libcxx of tests/run-extended runs these with libc++.
#include <clocale>
#include <cmath>

#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

class Numbers : public library_fixture {
protected:
    [[nodiscard]] reply echo(const argument& value) const { return redis.command("ECHO", value); }

    void expect_shortest_forms() const {
        EXPECT_EQ(echo(9.99).text(), "9.99");
        EXPECT_EQ(echo(9.99F).text(), "9.99");
        EXPECT_EQ(echo(9.99L).text(), "9.99");
        EXPECT_EQ(echo(0.1 + 0.2).text(), "0.30000000000000004");
        EXPECT_EQ(echo(-1e-7).text(), "-0.0000001");
        EXPECT_EQ(echo(1e15).text(), "1000000000000000");
        EXPECT_EQ(echo(-0.0).text(), "0");
        EXPECT_EQ(redis.command("INCRBY", "n", 100'000.0).integer(), 100'000);
        EXPECT_EQ(echo("1234.5").real(), 1'234.5);
    }

    static constexpr double infinity = std::numeric_limits<double>::infinity();
};

TEST_F(Numbers, AreReadFromAStringThatIsEntirelyAnInteger) {
    EXPECT_EQ(echo("-12").integer(), -12);
    EXPECT_EQ(echo("9223372036854775807").integer_or(7), std::numeric_limits<std::int64_t>::max());
    EXPECT_EQ(redis.command("GET", "missing").integer_or(7), 7);
    EXPECT_TRUE(fails_with(errc::protocol, "nil", [&] { return redis.command("GET", "missing").integer(); }));
}

TEST_F(Numbers, AreNeverTruncatedOrQuoted) {
    for (const auto& text : {"9.99"s, "12abc"s, ""s, " 12"s, "12\0"s, "1e3"s, "0x10"s, "9223372036854775808"s}) {
        EXPECT_EQ(error_of([&] { return echo(text).integer(); }).text(), "expected an integer, but got a string")
            << text;
        EXPECT_TRUE(fails_with(errc::protocol, [&] { return echo(text).integer_or(0); })) << text;
    }
    for (const auto* const text :
         {"9,99", "1.5x", "1.2.3", "", " 1", "+1", "-", "1e", "nan", "0x10", "1e999", "1e-999"})
        EXPECT_EQ(error_of([&] { return echo(text).real(); }).text(), "expected a number, but got a string") << text;
}

TEST_F(Numbers, AreSentInTheirShortestFormWithoutAnExponent) { expect_shortest_forms(); }

TEST_F(Numbers, SurviveARoundTripAsAScore) {
    using limits = std::numeric_limits<double>;
    for (const double score : {9.99, -1e-300, 1e23, limits::max(), limits::min(), infinity, -infinity}) {
        redis.command("ZADD", "scores", score, "member");
        EXPECT_EQ(redis.command("ZSCORE", "scores", "member").real(), score);
    }
    EXPECT_EQ(echo(-limits::denorm_min()).text().size(), 327U);
    EXPECT_EQ(redis.command("ZCARD", "scores").real(), 1.0);
}

TEST_F(Numbers, AreRejectedBeforeSendingIfTheyAreNan) {
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return proxied.command("SET", "a", std::nan("")); }));
    EXPECT_THAT(proxy.commands(), IsEmpty());
}

// A machine need not have such a locale, so the test compiles one that defines only its numbers.
TEST_F(Numbers, IgnoreALocaleWithADecimalComma) {
    const temporary_directory directory;
    std::ofstream{directory / "source"}
        << "LC_NUMERIC\ndecimal_point \",\"\nthousands_sep \".\"\ngrouping 3\nEND LC_NUMERIC\n";
    std::ofstream{directory / "charmap"} << "<code_set_name> ASCII\nCHARMAP\n<U0000>..<U007F> \\x00\nEND CHARMAP\n";
    process::start({"localedef", "-c", "-f", directory / "charmap", "-i", directory / "source", directory / "comma"},
                   {.output = directory / "log"})
        .wait(1min);
    if (!std::filesystem::exists(directory / "comma" / "LC_NUMERIC")) GTEST_SKIP() << "missing tool: localedef";

    struct comma : std::numpunct<char> {
        char do_decimal_point() const override { return ','; }
    };
    child_process child{[&] {
        ::setenv("LOCPATH", directory.path().c_str(), 1);
        std::locale::global({std::locale::classic(), new comma});
        ASSERT_NE(std::setlocale(LC_NUMERIC, "comma"), nullptr);
        ASSERT_STREQ(std::localeconv()->decimal_point, ",");
        expect_shortest_forms();
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

TEST_F(Numbers, AreReadFromAResp3Double) {
#if HIREDIS_MAJOR < 1
    GTEST_SKIP() << "RESP3 needs hiredis 1.x; run `tests/run --preset hiredis1`";
#else
    const auto context = plain_context(server.tcp());
    ::freeReplyObject(::redisCommand(context.get(), "HELLO 3"));
    const connection resp3{context_adapter{*context}};
    EXPECT_EQ(resp3.command("ZINCRBY", "scores", 1.5, "member").real(), 1.5);
    EXPECT_TRUE(fails_with(errc::protocol, [&] { return resp3.command("ZSCORE", "scores", "member").integer(); }));
#endif
}

TEST_F(Numbers, InAStringAreNotTakenForTheReplyToACommandOfTheLibrary) {
    const std::string one = "$1\r\n1\r\n";
    const fake_server confused{[&](const seen_command& command) -> fake_reply {
        if (named("EXEC")(command)) return {"*3\r\n" + one + one + one};
        return {matching_regex("PEXPIRE")(command) ? one : ":1\r\n"};
    }};
    const connection own{confused.url()};
    EXPECT_TRUE(fails_with(errc::protocol, [&] { return px_lock{own, "thing"}.extend("token"); }));
    EXPECT_TRUE(fails_with(errc::protocol, [&] { return clock_semaphore{own, "thing", 5}.try_acquire(); }));
}

}  // namespace
}  // namespace tranca::testing
