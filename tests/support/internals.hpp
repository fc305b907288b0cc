#pragma once

// What the tests of the client tier need in addition to common.hpp. This header is precompiled together with gmock and
// tranca.hpp and is implicitly included in each of their files.

#include <coroutine>
#include <stop_token>

#include <tranca/detail/protocol/key.hpp>
#include <tranca/detail/protocol/token.hpp>
#include <tranca/detail/util/internals.hpp>

#include "support/client_helpers.hpp"
#include "support/common.hpp"
#include "support/event_log.hpp"
