#pragma once

#include <tranca/managed/detail/protocol/lease_times.hpp>

/// Copies a detail::lease_options into the options of any primitive, as in `{LEASE_FIELDS(lease), .label = "a"}`, so
/// that a test can give the same lease to several of them.
#define LEASE_FIELDS(lease) \
    .ttl = (lease).ttl, .margin = (lease).margin, .renew_every = (lease).renew_every, .max_hold = (lease).max_hold
