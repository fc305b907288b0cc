// What the snippets about the core have in scope. They are compiled as C++17.
#pragma once

#include "snippet_runner.hpp"

struct snippet_context : core_context {};
