# Rewrites a header for Doxygen, so that it declares what users see.

# Users never spell the inline namespace.
s/::inline TRANCA_ABI//
s/^(inline |}.*)namespace TRANCA_ABI.*//

# The base classes in detail are not documented, and would hide what a primitive inherits through them.
s/public detail::(server|fifo)_primitive/public acquirable/
s/using server_primitive::holder;/std::optional<holder_info> holder() const;/

# These types only convert an argument, so show what users pass. api.rst lists the placeholders.
s/detail::lock_names/std::vector<std::string>/
s/detail::lock_name/std::string_view/
s/detail::master_list/std::vector<connection>/
s/detail::listed_master/url_or_connection/
s/detail::argument>/string_or_number>/
s/detail::forwarded_reply/reply/
s/= detail::never_stop/= unspecified/

# Users have no use for internal constraints, friends and subclasses.
s/, class = detail::if_.*>$/>/
s/^ *friend class .*//
s/^(struct listed_master) : connection/\1/
