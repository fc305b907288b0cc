// Tests the accessors and the iteration of replies.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

static_assert(std::input_iterator<reply::iterator>);

class Reply : public library_fixture {
protected:
    reply evaluate(const std::string& lua) { return redis.pipeline({{"EVAL", "return " + lua, 0}}).front(); }

    static std::vector<std::string> texts_in(const reply& array) {
        std::vector<std::string> texts;
        for (const auto& element : array)
            texts.push_back(element.text());
        return texts;
    }

    template <class Accessor>
    static std::string complaint_of(const Accessor& accessor) {
        const auto failure = error_of(accessor);
        EXPECT_EQ(failure.reason(), errc::protocol);
        return failure.text();
    }
};

TEST_F(Reply, IteratesOverAnArrayInOrder) {
    EXPECT_THAT(texts_in(evaluate("{'a', 'b', 'c'}")), ElementsAre("a", "b", "c"));
    EXPECT_THAT(texts_in(evaluate("{{'a'}, {'b', 'c'}}")[1]), ElementsAre("b", "c"));
}

TEST_F(Reply, IteratesOverNothingForNilOrAnEmptyArray) {
    EXPECT_THAT(texts_in(evaluate("{}")), IsEmpty());
    EXPECT_THAT(texts_in(evaluate("nil")), IsEmpty());
}

// A loop over an error from pipeline() would otherwise silently do nothing.
TEST_F(Reply, RejectsIteratingOverAnythingElse) {
    EXPECT_EQ(complaint_of([&] { return evaluate("'abc'").begin(); }), "expected an array, but got a string");
    EXPECT_EQ(complaint_of([&] { return evaluate("{err = 'OOM full'}").begin(); }),
              "expected an array, but got the error OOM full");
}

TEST_F(Reply, IteratorKeepsTheArrayAlive) {
    auto position = evaluate("{1, 2}").begin();
    EXPECT_EQ((*position++).integer(), 1);
    EXPECT_EQ(position->integer(), 2);
}

TEST_F(Reply, IteratorsAreEqualAtTheSameElement) {
    const auto array = evaluate("{1}");
    EXPECT_FALSE(array.begin() == array.end());
    EXPECT_TRUE(std::next(array.begin()) == array.end());
}

TEST_F(Reply, AccessorsSayWhatArrivedInstead) {
    EXPECT_EQ(complaint_of([&] { return evaluate("nil").text(); }), "expected a string, but got nil");
    EXPECT_EQ(complaint_of([&] { return evaluate("7").text(); }), "expected a string, but got the integer 7");
    EXPECT_EQ(complaint_of([&] { return evaluate("'s3cret'").integer(); }), "expected an integer, but got a string");
    EXPECT_EQ(complaint_of([&] { return evaluate("{ok = '1'}").integer(); }),
              "expected an integer, but got the status 1");
    EXPECT_EQ(complaint_of([&] { return redis.command("PING").succeeded(); }),
              "expected OK, nil, 1 or 0, but got the status PONG");
    EXPECT_EQ(complaint_of([&] { return evaluate("{1, 2}")[2]; }),
              "expected an array with an element at index 2, but got an array of size 2");
}

TEST_F(Reply, AccessorsDoNotQuoteTheArgumentsInAnError) {
    const auto unknown = redis.pipeline({{"NONSENSE", "s3cret"}}).front();
    EXPECT_THAT(complaint_of([&] { return unknown.integer(); }),
                AllOf(HasSubstr("NONSENSE"), Not(HasSubstr("s3cret"))));
}

}  // namespace
}  // namespace tranca::testing
