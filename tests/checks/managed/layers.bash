# The rules for the managed locks. ../check_layers sources this file, and defines its functions and variables.
# shellcheck disable=SC2086,SC2154 # those variables contain no spaces

managed=include/tranca/managed
included_by 20 $core/managed.hpp >"$scratch/managed"

# The managed locks use the core's errors, commands and replies, but not its connection or its locks.
shared='detail/(system|util|protocol)/|(arguments|errc|error|event|release_result|reply|time|tls_options|version)\.hpp'
! grep -rn '#include <tranca/' $managed $managed.hpp | grep -vE "#include <tranca/(managed|stop_after|$shared)" ||
    violation "the managed locks include an upper layer of the core"

for header in "$managed"/*.hpp; do
    [[ $header == */@(src|testing|asio|opentelemetry).hpp ]] || grep -qxF "$header" "$scratch/managed" ||
        violation "managed.hpp does not include $header"
done

check_compiled_form "$scratch/managed"
! grep -E 'hiredis/|openssl/|/fmt/|tranca/(managed/)?detail/' "$scratch/managed" | grep -vE '/(config|durations|lock_name|require_cxx17|visibility)\.hpp$' ||
    violation "managed.hpp includes an internal or third-party header"

# A name of the core must not make one of the managed locks ambiguous.
printf '#include <tranca/%s.hpp>\n' tranca managed/src | "${CXX:-c++}" -std=c++20 -w -fsyntax-only -Iinclude -x c++ - ||
    violation "the core and the managed locks do not compile together"

# The layers of the managed locks, from the top.
upper_layers=locks
for layer in runtime net topology protocol util system; do
    ! grep -rnE "#include <tranca/managed/detail/($upper_layers)/" "$managed/detail/$layer" ||
        violation "$layer includes a layer above it"
    upper_layers+="|$layer"
done

# The only exception is the timestamp in an owner token, which decides nothing.
! grep -rnE '::now\b|\blease_now\b' "$managed"/detail/{protocol,topology} |
    grep -v '/key\.ipp:.*to_time_t(' ||
    violation "a state machine reads a clock"

# A header may declare what a higher layer defines, so the includes prove too little. Each layer is therefore compiled
# by itself, and may only use the library's symbols that have been defined so far. The top layer may use them all.
compiler=("${CXX:-c++}")
if command -v ccache >/dev/null; then compiler=(ccache "${compiler[@]}"); fi
symbols_of() { nm -gC "$@" | sed -E 's/^[0-9a-f ]+ [A-Za-z] //'; }
for layer in system util protocol topology net runtime; do
    printf '#include "%s"\n' "$managed/detail/$layer"/*.ipp >"$scratch/$layer.cpp"
    # The source has a relative path, because the random name of its directory would prevent cache hits.
    (cd "$scratch" && "${compiler[@]}" -std=c++20 -w -DTRANCA_COMPILED_LIB -I"$OLDPWD" -I"$OLDPWD/include" -c "$layer.cpp")
    symbols_of --defined-only "$scratch/$layer.o" >>"$scratch/defined"
    symbols_of --undefined-only "$scratch/$layer.o" >"$scratch/used"
    ! grep -F managed:: "$scratch/used" | grep -vxFf "$scratch/defined" || violation "$layer uses a symbol from a layer above it"
    if [[ $layer == @(protocol|topology) ]]; then
        # This also finds a clock that a helper reads, such as deadline_after(wait).
        ! grep -E 'steady_clock::now|lease_now|lease_clock_offset|steady_time_of|time_with_suspensions' "$scratch/used" ||
            violation "$layer calls a function that reads a clock"
    fi
done

check_min_and_max "$managed"/*.hpp
