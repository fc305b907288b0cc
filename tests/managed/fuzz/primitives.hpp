// The primitives whose replies and notifications are fuzzed, with the fields that their grants must have.
#pragma once

#include <span>

#include <tranca/managed.hpp>
#include <tranca/managed/detail/protocol/acquisition.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>

#include "fuzz.hpp"

namespace tranca::fuzz {

struct target {
    acquirable primitive;
    bool has_fence = true;
    std::size_t permits = 0;

    [[nodiscard]] const lease_times& times() const { return lock_of(primitive)->context().times; }
    [[nodiscard]] const protocol& commands() const {
        return dynamic_cast<const protocol&>(lock_of(primitive)->context().commands_of());
    }

    void require_complete(const grant& result) const {
        require(has_fence == (result.fence != 0), "missing or unexpected fencing token");
        require(result.permits.size() == permits, "wrong number of permits");
    }
};

/// Returns the primitives under test, which share a client that never connects.
[[nodiscard]] inline std::span<const target> targets() {
    static const client unconnected{"redis://127.0.0.1:1"};
    static const target all[]{
        {mutex{unconnected, "thing"}},
        {mutex{unconnected, "thing", {.fencing = fencing::off}}, false},
        {semaphore{unconnected, "thing", 5}, false},
        {semaphore{unconnected, "thing", 5, {.numbered = true}}.weighted(3), true, 3},
        {shared_mutex{unconnected, "thing"}},
        {shared_mutex{unconnected, "thing"}.shared()},
    };
    return all;
}

}  // namespace tranca::fuzz
