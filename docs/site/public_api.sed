# Rewrites a header for Doxygen, so that it declares what users see.

# Users never spell the inline namespace.
s/::inline TRANCA_ABI//
s/^(inline |}.*)namespace TRANCA_ABI.*//

# The base classes in detail are not documented, and would hide what a primitive inherits through them.
s/public detail::(server|fifo)_primitive/public acquirable/
s/using server_primitive::holder;/std::optional<holder_info> holder() const;/
