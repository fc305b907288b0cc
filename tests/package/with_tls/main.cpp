#include <tranca/tranca.hpp>

// The constructor throws in a build without TLS.
int main() { const tranca::connection redis{"rediss://localhost"}; }
