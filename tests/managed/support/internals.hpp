#pragma once

// What the tests of the client tier need in addition to common.hpp. This header is precompiled together with gmock and
// tranca.hpp and is implicitly included in each of their files.

#include <coroutine>
#include <stop_token>

#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/token.hpp>
#include <tranca/managed/detail/util/internals.hpp>

#include "managed/support/client_helpers.hpp"
#include "support/common.hpp"
#include "managed/support/event_log.hpp"
