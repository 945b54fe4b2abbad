#!/bin/sh
# test-units.sh FILTER: builds the projects of the unit tests, and runs those tests that match the filter. The last line
# counts the passed, failed and skipped tests of all projects. WITHOUT names a project to leave out.
set -eu

cd "$(dirname "$0")/.."
filter=$1
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

echo 'Building the tests'
dotnet build tests/unit.slnf --nologo -v quiet

# run PROJECT...
run() {
    for project; do
        [ "$project" != "${WITHOUT:-}" ] || continue
        { sh build/test.sh "tests/$project" --no-build --filter "$filter" || : >"$logs/$project.failed"; } |
            tee "$logs/$project.log"
    done
}

# The library's tests mostly wait. Those of the program watch threads, so they do not run beside those of the core.
run Serf.Library.Tests Serf.Fuzz.Tests &
run Serf.Tests Serf.Core.Tests
wait

cat "$logs"/*.log | awk -v broken="$(find "$logs" -name '*.failed' | wc -l)" -f build/totals.awk
