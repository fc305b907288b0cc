#pragma once

// What the tests of the managed locks need in addition to common.hpp. This header is precompiled together with gmock
// and managed.hpp and is implicitly included in each of their files.

#include <coroutine>
#include <stop_token>

#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/token.hpp>
#include <tranca/managed/detail/util/internals.hpp>

#include "managed/support/client_helpers.hpp"
#include "managed/support/event_log.hpp"
#include "support/common.hpp"
