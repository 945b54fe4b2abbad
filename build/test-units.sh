#!/bin/sh
# test-units.sh FILTER: builds the projects of the unit tests, and runs those tests that match the filter. The last line
# counts the passed, failed and skipped tests of all projects. WITHOUT=core leaves out those of the core.
set -eu

cd "$(dirname "$0")/.."
filter=$1
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

echo 'Building the tests'
dotnet build tests/unit.slnf --nologo -v quiet >"$logs/build" 2>&1 || { cat "$logs/build"; exit 1; }

# run PROJECT THREADS
run() {
    { sh build/test.sh "artifacts/bin/$1/debug/$1" --filter "$filter" -maxThreads "$2" || : >"$logs/$1.failed"; } |
        tee "$logs/$1.log"
}

# The library's tests mostly wait. Those of the program watch threads, so they do not run beside those of the core.
{
    run Serf.Library.Tests 8
    run Serf.Fuzz.Tests default
    # None of these is long, and a run without tests fails.
    [ "$filter" = Category=Long ] || run Serf.Compare.Tests default
} &
run Serf.Tests default
if [ "${WITHOUT:-}" != core ]; then
    # All at once, so that no processor is idle while a project finishes its last class.
    for project in Gossip Cluster Jobs Deploys Once Core; do
        run "Serf.$project.Tests" default &
    done
fi
wait

cat "$logs"/*.log | awk -v broken="$(find "$logs" -name '*.failed' | wc -l)" -f build/totals.awk
