// What the snippets about the managed locks have in scope.
#pragma once

#include <tranca/managed.hpp>

#include "../snippet_runner.hpp"

struct snippet_context : core_context {
    tranca::managed::client redis{url};
};
