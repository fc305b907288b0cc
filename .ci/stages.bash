# The stage runner shared by .ci/run and tests/run-extended, which source it from the root of the source tree.
#
# A stage is a function named stage_NAME whose last line of output is "N passed, N failed". It exits with 77 if a tool is
# missing, which counts as a failure unless TRANCA_ALLOW_SKIP is 1.

export TRANCA_WARNINGS_AS_ERRORS=ON
# Lets build directories with the same flags share their cached objects.
export CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1

# check_arguments SCRIPT STAGE...: prints the script's header comment and exits, unless all the stages exist.
check_arguments() {
    local stage
    for stage in "${@:2}"; do
        if ! declare -F "stage_$stage" >/dev/null; then
            sed -n '2,/^set/s/^# \{0,1\}//p' "$1" >&2
            [[ $stage == -h || $stage == --help ]] || exit 2
            exit 0
        fi
    done
}

# Runs a command and counts it as one test.
as_one_test() {
    if "$@"; then
        echo '1 passed, 0 failed'
    else
        echo '0 passed, 1 failed'
        return 1
    fi
}

# run_stages LOG_DIRECTORY STAGE...: runs all the stages in order, even if one fails, and prints a summary.
run_stages() {
    local stage log start status result failures passed=0 failed=0 summary=() details=()
    mkdir -p "$1"
    for stage in "${@:2}"; do
        log=$1/$stage.log start=$SECONDS status=0 failures=0
        echo "== $stage ($log)"
        "stage_$stage" >"$log" 2>&1 </dev/null || status=$?
        result=$(tail -n 1 "$log")

        if ((status == 77)); then
            result='a tool is missing'
            if [[ $TRANCA_ALLOW_SKIP == 1 ]]; then details+=("skipped: $stage: $result"); else failures=1; fi
        elif [[ $result =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
            passed=$((passed + BASH_REMATCH[1])) failures=${BASH_REMATCH[2]}
            ((failures > 0 || (status == 0 && BASH_REMATCH[1] > 0))) || failures=1 result+=", exit status $status"
        else
            failures=1 result="no result, exit status $status"
        fi
        failed=$((failed + failures))

        tail -n $((failures > 0 ? 80 : 8)) "$log" | sed 's/^/   /'
        mapfile -t -O "${#details[@]}" details < <(sed -nE "s/^(FAILED|skipped): /&$stage: /p" "$log")
        ((failures == 0)) || result+="  FAILED, see $log"
        summary+=("$(printf '%-11s %5d s  %s' "$stage" $((SECONDS - start)) "$result")")
    done

    echo "== summary ($SECONDS s)"
    printf '%s\n' "${summary[@]}" "${details[@]}"
    echo "$passed passed, $failed failed"
    ((failed == 0))
}
