#!/bin/sh
# test.sh PROJECT|PROGRAM [--filter FILTER] [OPTIONS]: builds a project's tests, or takes their built program, and runs them
# with xUnit's own runner, which gets the options. A run that passes prints only its progress, skipped tests and totals.
# If no test finishes for HANG_SECONDS, the run is ended. After that or a crash, the unfinished tests are named.
set -eu

# Lets the SDK run without ICU.
export DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
# The test programs, and the agents that they start, look for the runtime there.
export DOTNET_ROOT="${DOTNET_ROOT:-$(dotnet --list-sdks | sed -n '$s,.*\[\(.*\)/sdk\],\1,p')}"

hang_seconds=${HANG_SECONDS:-300}
program=$1
name=$(basename "$program")
shift
if [ -d "$program" ]; then
    echo "$name: building"
    dotnet build "$program" --nologo -v quiet
    program=$(dirname "$0")/../artifacts/bin/$name/debug/$name
fi
if [ "${1:-}" = --filter ]; then
    shift
    set -- -filterVSTest "$@"
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
touch "$work/log" "$work/results"

# kill_tree PID: a test that hangs must not leave its agents behind.
kill_tree() {
    children=$(grep -ls "^PPid:.$1\$" /proc/[0-9]*/status | cut -d / -f 3)
    kill -KILL "$1" 2>/dev/null || :
    for child in $children; do
        kill_tree "$child"
    done
}

watch_progress() {
    seconds=0 changed=0 before=0
    while sleep 1 && [ -e "$work/running" ]; do
        seconds=$((seconds + 1))
        finished=$(grep -acF ' [FINISHED] ' "$work/log") || :
        [ "$finished" = "$before" ] || before=$finished changed=$seconds
        [ $((seconds % 10)) != 0 ] || echo "$name: $finished tests have run"
        if [ $((seconds - changed)) -ge "$hang_seconds" ]; then
            echo "$name: no test has finished for $hang_seconds seconds, so the run is ended"
            kill_tree "$(cat "$work/running")"
            return
        fi
    done
}

# count ATTRIBUTE: a total from the runner's report, which it writes at its end
count() {
    grep -ao '<assembly [^>]*>' "$work/results" | sed -n "s/.* $1=\"\([0-9]*\)\".*/\1/p" | grep . || echo 0
}

# The runner stays in the foreground. Otherwise it and its agents would ignore SIGINT.
touch "$work/running"
watch_progress &
status=0
sh -c 'echo $$ >"$0" && exec "$@"' "$work/running" "$program" -noColor -noLogo -noAutoReporters -reporter verbose \
    -result-xml "$work/results" "$@" </dev/null >"$work/log" 2>&1 || status=$?
rm "$work/running"
wait

passed=$(count passed) failed=$(count failed) skipped=$(count skipped) problem=
if [ "$status" != 0 ] && [ "$failed" = 0 ]; then
    failed=1 problem="the runner has exited with code $status"
elif [ $((passed + failed + skipped)) = 0 ]; then
    failed=1 problem='no test has a result'
fi

[ "$failed" = 0 ] || grep -avE ' \[(STARTING\]$|FINISHED\] )' "$work/log" || :
awk -v problem="$problem" -f "$(dirname "$0")/failures.awk" "$work/log"
[ -z "$problem" ] || echo "FAILED $name: $problem"
echo "$name: $passed passed, $failed failed, $skipped skipped"
[ "$failed" = 0 ]
