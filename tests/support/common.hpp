#pragma once

// The includes and using-declarations that all tests need. This header is precompiled together with gmock
// and is implicitly included in each test file. It must be valid C++17, and includes only error.hpp of the library.

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <exception>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <iostream>
#include <iterator>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <numeric>
#include <optional>
#include <random>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <gmock/gmock.h>

#include <tranca/error.hpp>

#include "support/checked_future.hpp"
#include "support/deadline.hpp"
#include "support/errors.hpp"
#include "support/fake_server.hpp"
#include "support/faults.hpp"
#include "support/holders.hpp"
#include "support/joining_thread.hpp"
#include "support/process_usage.hpp"
#include "support/redis_fixture.hpp"
#include "support/replica_pair.hpp"

namespace tranca {
using namespace detail;  // Tests name library internals without `detail::`.
}

namespace tranca::testing {
using namespace std::literals;
using ::testing::AllOf;
using ::testing::AnyOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
}  // namespace tranca::testing
