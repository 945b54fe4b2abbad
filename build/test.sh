#!/bin/sh
# test.sh PROJECT [ARGUMENTS]: builds and runs a project's tests. It prints the number of passed tests at least every
# ten seconds, failures immediately and again at the end, and each skipped test with its reason. The last line is Passed!
# or Failed!, with the counts. If no test finishes for five minutes, the run is aborted and the hanging test is named.
# HANG_TIMEOUT sets another time.
# A test that has started and has no result fails: the adapter drops a failure whose message has half a surrogate pair.
set -eu

# Lets the SDK run without ICU.
export DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1

# Otherwise Debian's awk buffers 4 kB of input.
unbuffered=
if awk -W version </dev/null 2>&1 | grep -q ^mawk; then
    unbuffered='-W interactive'
fi

project=$1
shift
name=$(basename "$project")
status=$(mktemp)
unfinished=$(mktemp)
trap 'rm -f "$status" "$unfinished"' EXIT

# shellcheck disable=SC2086
{
    while sleep 5 >/dev/null; do echo tick; done &
    ticker=$!
    dotnet test "$project" --nologo --logger 'console;verbosity=normal' --results-directory artifacts/results \
        --blame-hang-timeout "${HANG_TIMEOUT:-5m}" --blame-hang-dump-type none "$@" -- xUnit.ReporterSwitch=verbose 2>&1 ||
        echo "$?" >"$status"
    kill "$ticker"
} | awk $unbuffered -v name="$name" -v status="$status" -v unfinished="$unfinished" \
    -v failures="awk -f '$(dirname "$0")/failures.awk'" '
    BEGIN { told = systime() }
    $0 == "tick" {
        if (systime() - told >= 5) {
            if (done["Passed"]) printf "%s: %d tests have passed\n", name, done["Passed"]
            else printf "%s: building\n", name
            fflush()
            told = systime()
        }
        next
    }
    # This file lists the tests of which not even the end has arrived. They are repeated below.
    /\/Sequence_[0-9a-f]+\.xml$/ {
        sub(/^ +/, "")
        print >unfinished
        while ((getline entry <$0) > 0) repeated += entry ~ /Completed="False"/
    }
    /^\[xUnit.net .* \[STARTING\]$/ {
        sub(/^\[[^]]*\] +/, "")
        sub(/ \[STARTING\]$/, "")
        pending[$0]++
        started++
        next
    }
    /^\[xUnit.net .* \[FINISHED\] / { next }
    /^  (Passed|Failed|Skipped) / {
        test = $0
        sub(/^  [A-Za-z]+ /, "", test)
        sub(/ \[[^[]*\]$/, "", test)
        pending[test]--
    }
    # The reason follows the name of a skipped test.
    /^\[xUnit.net .* \[SKIP\]$/ {
        sub(/^\[[^]]*\] +/, "")
        sub(/ \[SKIP\]$/, "")
        skipped = $0
        next
    }
    skipped != "" && /^\[xUnit.net / {
        sub(/^\[[^]]*\] +/, "")
        skips = skips "SKIPPED " skipped ": " $0 "\n"
        skipped = ""
        next
    }
    # These lines are counted below rather than printed.
    /^  Passed / || /^  Skipped / {
        done[$1]++
        next
    }
    /^Total tests: / || /^ +(Passed|Failed|Skipped): / || /^Test Run / || /^ Total time: / {
        if ($2 == "tests:") count["Total"] = $3
        else if ($1 ~ /:$/) count[$1] = $2
        next
    }
    /^\[xUnit.net / && !/FAIL/ || /Sequence file will not be generated/ { next }
    { print; fflush(); print | failures }
    END {
        printf "%s", skips
        fflush()
        close(failures)
        dropped = started - repeated - count["Passed:"] - count["Failed:"] - count["Skipped:"]
        if (dropped > 0 && !("Total" in count && count["Total"] == "Unknown")) {
            for (test in pending) if (pending[test] > 0) print "FAILED " test " [no result]"
            print "To see the errors, run artifacts/bin/" name "/debug/" name " -method NAME"
            count["Failed:"] += dropped
            count["Total"] += dropped
            print 1 >status
        }
        # An aborted run has no total. Count the unfinished test as failed.
        if ("Total" in count && count["Total"] == "Unknown") count["Total"] = count["Passed:"] + count["Skipped:"] + ++count["Failed:"]
        if ("Total" in count) {
            printf "%s!  - Failed: %d, Passed: %d, Skipped: %d, Total: %d - %s\n",
                (count["Failed:"] ? "Failed" : "Passed"), count["Failed:"], count["Passed:"], count["Skipped:"],
                count["Total"], name
        }
    }'
[ ! -s "$status" ] || exit "$(cat "$status")"

# On a busy machine the test adapter can lose the last result, and still report success.
if [ -s "$unfinished" ]; then
    lost=$(sed -n 's/.*<Test Name="\([^"]*\)".*Completed="False".*/FullyQualifiedName=\1/p' "$(cat "$unfinished")" | paste -sd '|')
    echo "$name: no result for $lost"
    [ -z "${SERF_TEST_REPEATED:-}" ] && [ -n "$lost" ] || exit 1
    SERF_TEST_REPEATED=1 sh "$0" "$project" --no-build --filter "$lost"
fi
