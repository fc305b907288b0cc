# Breaks each rule in layers.bash. ../check_layers_test sources this file, and defines its functions and variables.
# shellcheck disable=SC2086,SC2154 # those variables contain no spaces

check+=(--all)
for layer in system util protocol topology net runtime locks; do
    mkdir -p "$tree/managed/detail/$layer"
    echo "// $layer" >"$tree/managed/detail/$layer/a.hpp"
    echo "namespace tranca::managed { void in_$layer() {} }" >"$tree/managed/detail/$layer/a.ipp"
done
touch $tree/managed/src.hpp
call_of() { echo "namespace tranca::managed { void $1(); void use_$1() { $1(); } }"; }
call_of in_util >>$tree/managed/detail/net/a.ipp
printf '#include <chrono>\ninline auto helper() { return std::chrono::steady_clock::now(); }\n' >$tree/managed/detail/util/a.hpp
"${check[@]}" clean

detail=managed/detail
rejects 'an upper layer of the core' $detail/net/a.hpp '#include <tranca/guard.hpp>'
rejects 'an upper layer of the core' $detail/net/a.hpp '#include <tranca/detail/session/a.hpp>'
rejects 'protocol uses a symbol' $detail/protocol/a.ipp "$(call_of in_net)"
rejects 'runtime uses a symbol' $detail/runtime/a.ipp "$(call_of in_locks)"
rejects 'net includes a layer above' $detail/net/a.hpp "#include <tranca/$detail/runtime/a.hpp>"
for clock in clock::now std::chrono::steady_clock::now std::chrono::system_clock::now lease_now; do
    rejects 'a state machine reads a clock' $detail/protocol/a.hpp "auto time = $clock();"
done
rejects 'topology calls a function that reads a clock' $detail/topology/a.ipp "#include <tranca/$detail/util/a.hpp>" 'auto start = helper();'
rejects 'managed.hpp includes an internal' managed.hpp "#include <tranca/$detail/net/a.hpp>"
rejects 'managed.hpp does not include' managed/forgotten.hpp ''
rejects 'do not compile together' managed/src.hpp 'struct twice {};' 'struct twice {};'
rejects 'a system header' $detail/net/a.hpp '#include <unistd.h>'
rejects 'a platform macro' $detail/net/a.hpp '#ifdef _WIN32'
rejects 'native.hpp is included' $detail/net/a.hpp "#include <tranca/$detail/system/native.hpp>"
rejects 'MSVC' $detail/net/a.hpp 'ssize_t size;'
