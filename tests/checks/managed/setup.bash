# Tests the scripts of the fuzzers and the models. ../check_setup sources this file, and defines its functions and variables.
# shellcheck disable=SC2016,SC2154

for directory in tests/managed/{fuzz,models}; do
    mkdir -p "$directory"
    cp "$tree/$directory/run" "$directory"
done

scenario 'fuzzing seeds'
stub bin/timeout 'echo "$*"; exit 1'
expect 1 '.* -seed=([2-9]|[0-9]{2,}) .*' tests/managed/fuzz/run 1 key
expect 1 '.* -seed=42 .*' TRANCA_TEST_SEED=42 tests/managed/fuzz/run 1 key
expect 1 'FAILED: key; replay with: TRANCA_TEST_SEED=[0-9]+ .*' tests/managed/fuzz/run 1 key

scenario 'a broken model must violate the expected assertion'
write tests/managed/models/renewal.pml
stub bin/spin
stub bin/gcc 'cp "$TRANCA_TEST_SYSTEM_ROOT/bin/pan" .'
stub bin/pan 'echo "pan:1: $ERROR (at depth 7)"; echo "errors: 1"'
expect 1 'passed: .*RENEWAL_SHORTENS.*' ERROR='assertion violated (valid_for==0)' tests/managed/models/run
for error in 'invalid end state' 'assertion violated (x==acks)'; do
    expect 1 'FAILED: .*RENEWAL_SHORTENS.*' ERROR="$error" tests/managed/models/run
done
