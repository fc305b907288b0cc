// Helpers for checking the tranca::error that a callable throws. They discard its return value, and let any other
// exception propagate and fail the test.
//
//     EXPECT_TRUE(fails_with(errc::stopped, [&] { return lock.acquire(); }));
//     EXPECT_TRUE(error_of([&] { return lock.try_acquire(); }).in_doubt());
#pragma once

namespace tranca::testing {

/// Returns the error that `body` throws, if any.
[[nodiscard]] std::optional<error> thrown_by(const auto& body) {
    try {
        static_cast<void>(body());
    } catch (const error& failure) {
        return failure;
    }
    return std::nullopt;
}

/// Returns the error that `body` throws, and fails the test if there is none.
[[nodiscard]] error error_of(const auto& body) {
    const auto failure = thrown_by(body);
    if (!failure) ADD_FAILURE() << "nothing was thrown";
    return failure.value_or(error{errc{}, "nothing was thrown"});
}

/// Succeeds if `body` throws an error with this reason whose what() contains `text`.
[[nodiscard]] ::testing::AssertionResult fails_with(errc reason, const std::string& text, const auto& body) {
    const auto failure = thrown_by(body);
    if (!failure) return ::testing::AssertionFailure() << "nothing was thrown";
    const std::string what = failure->what();
    if (failure->reason() == reason && what.find(text) != what.npos) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "threw instead: " << what;
}

[[nodiscard]] ::testing::AssertionResult fails_with(errc reason, const auto& body) {
    return fails_with(reason, "", body);
}

}  // namespace tranca::testing
