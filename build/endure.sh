#!/bin/sh
# endure.sh TEST REPORT: runs a long fault test, configured by SERF_MINUTES and related variables, and prints live
# progress. The test runs in its own namespaces, so its processes, mounts and links disappear when it ends.
set -eu

SERF_REPORT=$2
directory=${SERF_REPORT%.md}
rm -rf "$directory" "$SERF_REPORT"
mkdir -p "$directory"
: >"$directory/progress"
export SERF_REPORT

# The shell is PID 1 of the namespace, and reaps handlers whose agent has exited.
# On a busy machine, `dotnet test` can take the end of a test that has been silent for a minute for a crash.
status=0
sh build/isolated.sh sh -c '
    tail -n +1 -f "$1/progress" &
    dotnet "${SERF_TESTS:-artifacts/bin/Serf.Blackbox.Tests/debug/Serf.Blackbox.Tests.dll}" \
        -noColor -noLogo -noAutoReporters -class "*.$2" >"$1/output" 2>&1
    exit $?' sh "$directory" "$1" || status=$?
if [ ! -s "$SERF_REPORT" ]; then
    cat "$directory/output"
    echo "$1 has written no report." >&2
    exit 1
fi

head -n 100 "$SERF_REPORT"

# A test can also fail after it has written its report.
if [ "$status" != 0 ]; then
    {
        printf '\n## The test runner exited with code %s\n\n' "$status"
        sed 's/^/    /' "$directory/output"
    } | tee -a "$SERF_REPORT"
fi
exit "$status"
